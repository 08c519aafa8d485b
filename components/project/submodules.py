"""Finds the git submodules that are not checked out. It reads ``.gitmodules``, and so also works
without git, and in a downloaded archive."""

import os
import re
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from components.base import user_files
from components.base.errors import CloudletError

from . import run_options

EMPTY = "is a git submodule that is not checked out; run `git submodule update --init --recursive`"
_PATH = re.compile(r'^\s*path\s*=\s*"?(.*?)"?\s*$', re.MULTILINE)


class NotCheckedOutError(OSError, CloudletError):
    """A file is missing, and its folder is an empty submodule. Callers report it like any other
    unreadable file, also if the file is optional."""


def empty_around(path: Path) -> list[Path]:
    """Returns the empty submodules at or below ``path``, or the one that it would be in. They are
    spelt like ``path``, also if that leads through a link."""
    # A preview's copy of an earlier commit cannot have a submodule that is removed by now.
    original = str(path.absolute()).removeprefix(run_options.current().copy_root)
    try:
        real = Path(os.path.realpath(original))
    except ValueError:  # the path has a NUL character
        return []
    found: list[Path] = []
    for folder in (real, *real.parents):
        found += _empty_in(folder, real)
        if os.path.lexists(folder / ".git"):
            break
    return [Path(os.path.normpath(path / os.path.relpath(each, real))) for each in sorted(found)]


def why_absent(path: Path) -> str:
    """Returns the reason and the remedy if an empty submodule may have ``path``; else empty."""
    above = [
        each for each in empty_around(path) if Path(os.path.normpath(path)).is_relative_to(each)
    ]
    return f"the folder {above[0].name} {EMPTY}" if above else ""


def _empty_in(repository: Path, wanted: Path) -> Iterator[Path]:
    try:
        names = _PATH.findall(user_files.read_text(repository / ".gitmodules"))
    except OSError:
        return
    for folder in (repository / name for name in names):
        is_related = folder.is_relative_to(wanted) or wanted.is_relative_to(folder)
        # git refuses these paths, with which the search might not end.
        is_valid = repository in folder.parents and ".." not in folder.parts
        with suppress(OSError, ValueError):
            if is_related and is_valid and not folder.is_symlink():
                yield from _empty_in(folder, wanted) if any(folder.iterdir()) else [folder]
