"""Compares, chooses and locks the versions of images."""
