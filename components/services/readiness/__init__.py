"""Waits until a service runs, and explains why it does not."""
