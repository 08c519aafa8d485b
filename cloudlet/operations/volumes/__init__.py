"""Lists and moves volumes, and restores them.

``volume_restore.py`` restores a volume from a backup file, and ``copy_restore.py`` from a scheduled
backup. If a volume's phone is lost, `up` restores it: ``components/storage/backups/recovery.py``.
"""
