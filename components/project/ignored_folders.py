"""Creates the folders ``.cloudlet`` and ``backups``, each with a .gitignore of its own.

A project that cloudlet did not write has no rule for them, so git would take logs and backups.
"""

from contextlib import suppress
from pathlib import Path
from typing import Final

BACKUPS: Final = "backups"
_GENERATED: Final = ".cloudlet"
_EVERYTHING: Final = "*\n"
# Backups, and the files that `restore` sets aside.
_ONLY_BACKUPS: Final = "/.gitignore\n*.age\n/files-*/\n"


def make_generated(folder: Path) -> None:
    """Creates ``.cloudlet`` or a folder inside it, if it is missing. Raises OSError."""
    folder.mkdir(parents=True, exist_ok=True)
    for candidate in (folder, *folder.parents):
        if candidate.name == _GENERATED:
            _ignore(candidate, _EVERYTHING)
            return


def make_backups(root: Path) -> None:
    """Creates the project's folder for backups, if it is missing. Raises OSError."""
    folder = root / BACKUPS
    # Git follows no link.
    if folder.is_symlink():
        return
    # An existing folder may have the user's own files, such as scripts.
    patterns = _ONLY_BACKUPS if folder.exists() else _EVERYTHING
    folder.mkdir(exist_ok=True)
    _ignore(folder, patterns)


def _ignore(folder: Path, patterns: str) -> None:
    # An existing file stays, because the user may have edited it.
    with suppress(OSError), (folder / ".gitignore").open("x", encoding="ascii") as file:
        file.write(patterns)
