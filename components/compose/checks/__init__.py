"""Finds the mistakes and traps of compose files that no single key shows. Does no I/O."""
