"""Finds, checks and safely writes a lab's config file, ``Pulumi.<lab>.yaml``."""
