"""Decides on which phones a service may run. Start at ``pipeline.py``."""
