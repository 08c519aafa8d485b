"""Sets up failover for a stack. The package ``program`` runs on the phones."""
