"""Decides what becomes of the work that a killed or failed command has left in the swarm."""
