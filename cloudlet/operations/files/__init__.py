"""The command `cp`: copies files between your computer and a volume."""
