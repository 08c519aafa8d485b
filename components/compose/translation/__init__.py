"""Translates files for ``docker compose`` into one file for Swarm, which the loader then reads.
``stack_files.py`` applies some of these steps to files for Swarm, too.

Every value stays a ``YamlNode`` with its original file and key path, so the loader's messages point
to what the user wrote.
"""
