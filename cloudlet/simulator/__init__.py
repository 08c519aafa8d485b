"""Simulated phones on your computer, and what they need. See `python -m lab --help`."""
