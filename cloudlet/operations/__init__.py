"""The commands for a running lab besides ``up``: status, adopt, recover, backup and others."""
