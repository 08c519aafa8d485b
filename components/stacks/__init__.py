"""The resources of a stack: its networks, secrets and configs, and the rollout of each service."""
