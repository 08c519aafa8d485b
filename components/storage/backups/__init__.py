"""Scheduled backups of volumes: their schedule, destinations and passwords, and recovery."""
