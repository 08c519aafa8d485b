"""The one listing of a mounted folder: the files that a mirror or a release sends.

The role rules, the packer, the checks and backups read :func:`content`. Names from elsewhere, such
as git or a phone, pass through :func:`is_sent`. An import copies every file, and has its listing in
``storage/folders/source.py``.
"""

import posixpath
from collections.abc import Callable, Collection, Iterator, Mapping

from components.compose.translation.disk import Disk, DiskEntry

from . import bytecode

# A change of these names changes the mark of each deployed folder that has such a file.
_NEVER_SENT = {
    ".git",
    ".gitkeep",
    ".gitignore",
    ".keep",
    ".DS_Store",
    ".cloudlet",
    ".cloudlet-files",
    ".cloudlet-keep",
    ".cloudlet-set-aside",
}


def is_sent(name: str) -> bool:
    """Returns whether a path, relative to its mounted folder, may be in the listing."""
    return _NEVER_SENT.isdisjoint(name.split("/")) and not bytecode.is_bytecode(name)


def content(disk: Disk, folder: str, hidden: Collection[str]) -> Iterator[tuple[str, DiskEntry]]:
    """Yields a folder's entries with their relative paths, without the ``hidden`` paths."""
    return _walk(disk, folder, lambda path: path in hidden or not is_sent(posixpath.basename(path)))


def content_among(
    disk: Disk, folder: str, paths: Collection[str]
) -> Iterator[tuple[str, DiskEntry]]:
    """Like :func:`content`, but lists only these ``paths``, which include their own folders."""
    return _walk(
        disk, folder, lambda path: path not in paths or not is_sent(posixpath.basename(path))
    )


def bytecode_of(
    disk: Disk, folder: str, hidden: Collection[str], listed: Mapping[str, DiskEntry]
) -> dict[str, DiskEntry]:
    """Returns the entries that older releases of cloudlet sent besides the ``listed`` ones."""
    subfolders = {entry.path for entry in listed.values() if entry.kind == "folder"}

    def is_skipped(path: str) -> bool:
        if not bytecode.is_bytecode(path):
            return path not in subfolders
        return path in hidden or posixpath.basename(path) in _NEVER_SENT

    try:
        return bytecode.among(dict(_walk(disk, folder, is_skipped)))
    except PermissionError:
        # Unreadable files were never deployed from here.
        return {}


def _walk(disk: Disk, folder: str, skip: Callable[[str], bool]) -> Iterator[tuple[str, DiskEntry]]:
    for entry in disk.walk(folder, skip):
        yield entry.path.removeprefix(f"{folder}/"), entry
