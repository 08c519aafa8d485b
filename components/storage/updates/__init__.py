"""Protects a stack's data while it gets new images: the backup, the trial, and the rollback."""
