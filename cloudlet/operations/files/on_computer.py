"""The local side of `cp`: lists, reads and writes files on the user's computer.

The paths of single files are strings, because pathlib takes longer than copying a small file does.
"""

import errno
import hashlib
import os
import posixpath
import stat
from collections.abc import Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from cloudlet.operations.errors import OperationError
from components.storage.files.databases import JOURNALS, SQLITE_HEADER
from components.storage.files.entries import ACCESS_ACL, DEFAULT_ACL, PIECE, FileEntry, shown


@contextmanager
def reporting_errors(path: Path | str) -> Generator[None]:
    """Converts an OSError in the block into an OperationError that names the file."""
    try:
        yield
    except OSError as error:
        name = str(error.filename or path)
        is_pattern = isinstance(error, FileNotFoundError) and "*" in name
        advice = "; `cp` takes no wildcards, so name the folder" if is_pattern else ""
        raise OperationError(f"{shown(name)}: {error.strerror}{advice}") from None


def resolved(argument: str) -> Path:
    """Returns an argument's real path. Expands a tilde, because make does not."""
    return Path(posixpath.realpath(posixpath.expanduser(argument)))


def entry_of(path: Path | str) -> FileEntry:
    """Returns the metadata of the file at this path, without following a symlink."""
    metadata = os.lstat(path)
    return FileEntry(
        origin=str(path),
        mode=metadata.st_mode,
        size=metadata.st_size if stat.S_ISREG(metadata.st_mode) else 0,
        modified=metadata.st_mtime_ns // 10**9,
        link=os.readlink(path) if stat.S_ISLNK(metadata.st_mode) else "",
    )


def with_acls(entry: FileEntry) -> FileEntry:
    """Adds the POSIX ACLs of a listed file or folder. Only Linux has them."""
    if not entry.origin or entry.is_link or not hasattr(os, "getxattr"):
        return entry
    acls: dict[str, bytes] = {}
    with reporting_errors(entry.origin):
        for name in (ACCESS_ACL, DEFAULT_ACL) if entry.is_folder else (ACCESS_ACL,):
            with _unless_no_acl():
                acls[name] = os.getxattr(entry.origin, name, follow_symlinks=False)
    return replace(entry, acls=acls) if acls else entry


@contextmanager
def _unless_no_acl() -> Generator[None]:
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.ENODATA, errno.ENOTSUP):
            raise


def walk(folder: Path) -> dict[str, FileEntry]:
    """Returns all entries below the folder by relative path, without following symlinks."""
    entries: dict[str, FileEntry] = {}
    waiting = [""]
    while waiting:
        above = waiting.pop()
        for name in os.listdir(folder / above):
            entries[above + name] = entry = entry_of(posixpath.join(folder, above + name))
            if entry.is_folder:
                waiting.append(f"{above}{name}/")
    return entries


def existing(folder: Path, paths: Iterable[str]) -> dict[str, FileEntry]:
    """Returns the file metadata, by path, for each of ``paths`` that exists in the folder."""
    entries: dict[str, FileEntry] = {}
    for path in paths:
        with suppress(FileNotFoundError, NotADirectoryError):
            entries[path] = entry_of(posixpath.join(folder, path))
    return entries


def is_sqlite(entry: FileEntry) -> bool:
    """Returns whether the file begins with SQLite's header."""
    with reporting_errors(entry.origin), Path(entry.origin).open("rb") as file:
        return file.read(len(SQLITE_HEADER)) == SQLITE_HEADER


def journals_of(entry: FileEntry) -> dict[str, FileEntry]:
    """Returns the journal files of a SQLite database, by their suffix."""
    if not entry.is_file or not is_sqlite(entry):
        return {}
    paths = {end: Path(entry.origin + end) for end in JOURNALS}
    return {end: entry_of(path) for end, path in paths.items() if os.path.lexists(path)}


def read(entry: FileEntry) -> Iterator[bytes]:
    """Yields the file's content. Raises OperationError if it has changed since it was listed."""
    path, left = entry.origin, entry.size
    with reporting_errors(path), open(path, "rb", buffering=0) as file:
        while left and (piece := file.read(min(left, PIECE))):
            left -= len(piece)
            yield piece
        if left or entry_of(path) != entry:
            raise OperationError(f"{shown(entry.origin)} changed during the copy")


def write(path: str, entry: FileEntry, pieces: Iterable[bytes], *, replaces: bool) -> bool:
    """Writes a file or symlink under a temporary name, and renames it when it is complete. Returns
    like :func:`set_metadata`."""
    folder, name = posixpath.split(path)
    # The name is the same in each run, so that the next run removes a killed run's leftover.
    part = posixpath.join(folder, f".cloudlet-{hashlib.sha256(os.fsencode(name)).hexdigest()[:16]}")
    try:
        try:
            _create(part, entry, pieces)
        except FileExistsError:
            os.unlink(part)
            _create(part, entry, pieces)
        if replaces and entry.is_file and hasattr(os, "removexattr"):
            # The folder's default ACL must not give anybody access that the old file denied.
            with _unless_no_acl():
                os.removexattr(part, ACCESS_ACL)
        has_rights = entry.is_link or set_metadata(part, entry)
        if not replaces and os.path.lexists(path):
            raise OperationError(
                f"{shown(path)} has appeared during the copy, or your disk takes two names "
                "that differ in case for one"
            )
        os.replace(part, path)
    except BaseException:
        with suppress(FileNotFoundError):
            os.unlink(part)
        raise
    return has_rights


def set_metadata(path: Path | str, entry: FileEntry) -> bool:
    """Sets the ACLs, mode and time of a new file or folder. Returns False if the disk takes no ACL.
    Only the owner then gets access, because the mode's group bits are the ACL's widest rights."""
    try:
        for name, value in entry.acls.items():
            os.setxattr(path, name, value)
    except AttributeError, OSError:
        has_acls, mode = False, entry.copied_mode & stat.S_IRWXU
    else:
        has_acls, mode = True, entry.copied_mode
    os.chmod(path, mode)
    os.utime(path, (entry.modified, entry.modified))
    return has_acls


def _create(path: str, entry: FileEntry, pieces: Iterable[bytes]) -> None:
    """Raises FileExistsError before it takes any of the ``pieces``."""
    if entry.is_link:
        os.symlink(entry.link, path)
        return
    descriptor = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o600)
    try:
        for piece in pieces:
            written = 0
            while written < len(piece):
                written += os.write(descriptor, piece[written:])
    finally:
        os.close(descriptor)
