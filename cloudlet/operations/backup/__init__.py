"""Saves a whole lab in one encrypted file, and restores the lab from it."""
