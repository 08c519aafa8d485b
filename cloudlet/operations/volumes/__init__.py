"""Lists and moves volumes, and restores them from a backup or a scheduled copy."""
