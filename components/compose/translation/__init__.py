"""Translates files for ``docker compose`` into one file for Swarm, which the loader then reads.

Every value stays a node with its own file and path, so the loader's messages name the place that
the user wrote.
"""
