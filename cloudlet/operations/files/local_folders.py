"""Keeps the folders of a download writable until its end, and then gives them their metadata."""

import os
import stat
from pathlib import Path

from components.storage.files.entries import FileEntry

from . import on_computer


class LocalFolders:
    """The folders that one download has made or opened. Each method may raise OSError."""

    def __init__(self) -> None:
        self._new: dict[Path, FileEntry] = {}
        self._opened: dict[Path, int] = {}

    def make(self, path: Path, entry: FileEntry) -> None:
        # Nobody else may write to it meanwhile. A killed run leaves this mode.
        path.mkdir(stat.S_IRWXU | (0 if entry.acls else entry.mode & 0o055))
        self._new[path] = entry

    def open(self, path: Path) -> None:
        """Makes the user's own folder writable, which an earlier copy has left read-only."""
        status = path.lstat()
        is_own = stat.S_ISDIR(status.st_mode) and status.st_uid == os.getuid()
        if is_own and not status.st_mode & stat.S_IWUSR:
            path.chmod(status.st_mode | stat.S_IWUSR)
            self._opened[path] = status.st_mode

    def remove(self, path: Path) -> None:
        """Removes an empty folder. A link may take its place, which must get no metadata."""
        path.rmdir()
        self._new.pop(path, None)
        self._opened.pop(path, None)

    def finish(self) -> list[Path]:
        """Returns the folders whose ACL this computer could not set."""
        for path, mode in self._opened.items():
            path.chmod(mode)
        # A folder may get a mode that hides what is inside it.
        inside_out = sorted(self._new, reverse=True)
        return [path for path in inside_out if not on_computer.set_metadata(path, self._new[path])]
