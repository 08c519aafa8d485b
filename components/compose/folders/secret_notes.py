"""Keeps secret files out of the plan's advice to open a file to all users, or to commit it."""

import posixpath
from collections.abc import Iterable
from contextlib import suppress

from components.base import private_keys
from components.base.secret_names import is_key_store, is_secret_file
from components.compose.translation.disk import Disk, DiskEntry, shown
from components.compose.translation.draft import Draft

# A mirror may have a million files, and a note names only the first few.
_MAX_OPENED = 200


def note_files(
    draft: Draft, disk: Disk, files: Iterable[DiskEntry], *, usual: str, secret: str
) -> None:
    """Notes each file under the headline ``usual``, or under ``secret``."""
    for count, file in enumerate(files):
        name = posixpath.basename(file.path)
        is_secret = file.kind == "file" and (
            is_secret_file(name)
            or is_key_store(name)
            or (count < _MAX_OPENED and _has_key(disk, file))
        )
        draft.note(secret if is_secret else usual, shown(file.path))


def _has_key(disk: Disk, file: DiskEntry) -> bool:
    # Whoever sends the file reports that it is unreadable.
    with suppress(OSError):
        return private_keys.has_key(disk.read_start(file.path, private_keys.LARGEST))
    return False
