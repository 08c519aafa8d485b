"""Saves a lab in one encrypted file, reports on scheduled backups, and restores from both.

``volume_restore.py`` restores a volume from a backup file, and ``scheduled_restore.py`` from a
scheduled backup. If a volume's phone is lost, `up` restores it: ``components/storage/backups/``.
"""
