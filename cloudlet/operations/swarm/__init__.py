"""Recovers a swarm that lost most of its managers, and copies the data of a manager."""
