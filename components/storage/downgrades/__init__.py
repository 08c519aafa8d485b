"""Keeps an older image from starting on data that a newer one has written."""
