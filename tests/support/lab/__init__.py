"""What the lab tests share. `harness` has the lab itself."""
