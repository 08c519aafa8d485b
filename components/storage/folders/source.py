"""Lists and reads the files on this computer that are imported into a volume."""

import hashlib
import os
import stat
import struct
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from pathlib import Path

from components.base.errors import CloudletError
from components.compose import DataFolder
from components.storage.files.entries import FileEntry

_PIECE = 128 * 1024
_BLOCK = 4096
# Linux stores an access control list as a version and entries of tag, permissions and id.
_ACL = "system.posix_acl_access"
_ACL_GROUP_TAG = 4


@dataclass(frozen=True, kw_only=True, slots=True)
class SourceFile:
    """A file, folder or link. ``mode`` includes the file type, and ``modified`` is in nanoseconds.
    ``link`` is a symlink's target; for a regular file, it is the name of an earlier hard link."""

    mode: int = stat.S_IFDIR | 0o755
    uid: int = 0
    gid: int = 0
    size: int = 0
    modified: int = 0
    link: str = ""

    @property
    def is_folder(self) -> bool:
        return stat.S_ISDIR(self.mode)

    def stamp(self, name: str) -> str:
        """Returns a short hash of the file's metadata, to detect changes."""
        facts = (name, self.mode, self.uid, self.gid, self.size, self.modified, self.link)
        return hashlib.sha256(ascii(facts).encode()).hexdigest()[:20]


@dataclass(frozen=True, kw_only=True)
class Source:
    """The listing of a folder to import.

    ``files`` is keyed by the path relative to ``folder`` ("" for the root), and has each folder
    before its content. ``special`` are sockets, pipes and devices, which are not copied.
    """

    folder: Path
    files: Mapping[str, SourceFile]
    unreadable: Sequence[str] = ()
    special: Sequence[str] = ()

    @property
    def size(self) -> int:
        return sum(file.size for file in self.files.values())

    @property
    def fingerprint(self) -> str:
        """A hash of the files' names, sizes and times."""
        files = ((name, file) for name, file in self.files.items() if not file.is_folder)
        facts = sorted((name, file.size, file.modified, file.link) for name, file in files)
        return hashlib.sha256(ascii(facts).encode()).hexdigest()[:20]

    def is_newer_than(self, seconds: int) -> bool:
        return any(file.modified // 10**9 > seconds for file in self.files.values())

    def edited_since(self, seconds: int) -> list[str]:
        files = ((name, file) for name, file in self.files.items() if not file.is_folder)
        return [name for name, file in files if file.modified // 10**9 >= seconds]

    def read(self, name: str) -> Iterator[bytes]:
        """Yields a file's content, up to the size that it had when it was listed. Raises
        CloudletError if the file has shrunk or cannot be read."""
        path, left = self.folder / name, self.files[name].size
        try:
            with path.open("rb", buffering=0) as file:
                while left and (piece := file.read(min(left, _PIECE))):
                    left -= len(piece)
                    yield piece
        except FileNotFoundError:
            raise changed(path) from None
        except OSError as error:
            raise CloudletError(f"{str(path)!r} cannot be read: {error.strerror}") from None
        if left:
            raise changed(path)


def changed(path: Path) -> CloudletError:
    """Returns the error for a file that changed while it was being imported into a volume."""
    return CloudletError(
        f"{str(path)!r} changed during the copy; stop the old installation with "
        "`docker compose stop`"
    )


def disk_needed(files: Iterable[SourceFile | FileEntry]) -> int:
    """Returns the disk space in bytes that these files need on a phone."""
    return sum(file.size + _BLOCK for file in files)


def survey(folder: DataFolder) -> Source:
    """Lists the folder recursively, without following inner symlinks or reading content."""
    top = Path(folder.source or folder.place)
    base, first = (top.parent, top.name) if folder.is_file else (top, "")
    files = {"": SourceFile()} if folder.is_file else {}
    unreadable: list[str] = []
    special: list[str] = []
    inodes: dict[tuple[int, int], str] = {}
    waiting = [first]
    while waiting:
        name = waiting.pop()
        path = base / name
        try:
            status = path.stat() if name == first else path.lstat()
            if (file := _describe(path, status)) is None:
                special.append(name)
                continue
            if file.is_folder:
                inner = (f"{name}/{child.name}".removeprefix("/") for child in path.iterdir())
                waiting += sorted(
                    (child for child in inner if child not in folder.left_out), reverse=True
                )
            elif stat.S_ISREG(file.mode) and not os.access(path, os.R_OK):
                unreadable.append(name)
            elif stat.S_ISREG(file.mode) and status.st_nlink > 1:
                earlier = inodes.setdefault((status.st_dev, status.st_ino), name)
                file = file if earlier == name else replace(file, size=0, link=earlier)
            files[name] = file
        except FileNotFoundError:
            continue
        except OSError:
            unreadable.append(name)
    return Source(
        folder=base, files=_with_owners(files, folder), unreadable=unreadable, special=special
    )


def _describe(path: Path, status: os.stat_result) -> SourceFile | None:
    file = SourceFile(
        mode=status.st_mode, uid=status.st_uid, gid=status.st_gid, modified=status.st_mtime_ns
    )
    if stat.S_ISLNK(file.mode):
        # pathlib would drop a dot or a last slash of the target.
        return replace(file, link=os.readlink(path))  # noqa: PTH115
    if stat.S_ISREG(file.mode) or file.is_folder:
        size = 0 if file.is_folder else status.st_size
        return replace(file, mode=_without_acl(path, file.mode), size=size)
    return None


def _without_acl(path: Path, mode: int) -> int:
    """Limits the mode's group bits to the ACL entry of the file's group. After `setfacl`, they show
    the ACL's mask, so a copied private key could be group-readable, which servers refuse."""
    if mode & stat.S_IRWXG and hasattr(os, "getxattr"):
        with suppress(OSError):
            for tag, permissions, _ in struct.iter_unpack("<HHI", os.getxattr(path, _ACL)[4:]):
                if tag == _ACL_GROUP_TAG:
                    return mode & (~stat.S_IRWXG | permissions << 3)
    return mode


def _with_owners(files: dict[str, SourceFile], folder: DataFolder) -> dict[str, SourceFile]:
    """Makes the service's user the owner of ``files`` if the current user owns them all. They were
    then probably copied without root, and a service with another user could not write them."""
    copied_files = (file for name, file in files.items() if name or not folder.is_file)
    if not folder.user or any(file.uid != os.getuid() for file in copied_files):
        return files
    uid, _, gid = folder.user.partition(":")
    return {name: replace(file, uid=int(uid), gid=int(gid or uid)) for name, file in files.items()}
