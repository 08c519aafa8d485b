"""Reads the keys of a compose file, each subject in one module. Does no I/O."""
