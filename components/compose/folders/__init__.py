"""Plans what becomes of the folders and files that a compose file mounts. Does no I/O."""
