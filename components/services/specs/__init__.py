"""Builds a service's spec for Docker, and compares two specs. Does no I/O."""
