"""Writes paths so that they are right on every machine with this checkout. Pure."""

from pathlib import Path


def portable(path: Path, root: Path) -> str:
    """The path from ``root`` or from the home folder, because a plan must be the same on every
    machine."""
    for base, prefix in ((root, ""), (Path.home(), "~/")):
        if path.is_relative_to(base):
            return prefix + path.relative_to(base).as_posix()
    return path.as_posix()
