"""The command `update`: newer versions of a stack, and the way back for version and data."""
