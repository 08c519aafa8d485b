"""Keeps Python's ``__pycache__`` out of releases and mirrors: running the code is no edit.

Older releases of cloudlet deployed these files. Such a folder keeps them until its next edit, so
that an upgrade restarts no service.
"""

from collections.abc import Mapping

from components.compose.translation.disk import DiskEntry


def is_bytecode(path: str) -> bool:
    """Returns whether the path is, or is inside, a folder of Python's compiled files."""
    return "__pycache__" in path.split("/")


def among(files: Mapping[str, DiskEntry]) -> dict[str, DiskEntry]:
    """Returns the entries that are bytecode."""
    return {name: file for name, file in files.items() if is_bytecode(name)}
