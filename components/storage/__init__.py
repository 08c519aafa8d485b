"""Wires the decisions of `volumes` and `mounted_folders` into a Pulumi program, before services."""
