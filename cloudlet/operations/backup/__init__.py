"""Saves a lab in one encrypted file, reports on scheduled backups, and restores from both."""
