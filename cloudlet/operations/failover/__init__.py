"""The command `failover`, and the report on each stack's primary and standby phone."""
