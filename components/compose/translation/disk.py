"""The interface for reading an application's folder to turn Compose files into a Swarm stack."""

import posixpath
from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import dataclass, field
from typing import Literal, Protocol

from components.base.errors import CloudletError
from components.compose.folders.data_folders import FileContent


class GitError(CloudletError):
    """A path is in a repository, but git cannot tell what it has."""


@dataclass(frozen=True, kw_only=True)
class DiskEntry:
    """A file, folder or symlink. ``link`` is a symlink's target, and ``mode`` is 0 if unknown.
    ``foreign_owner`` is the owner's uid, or 0 if the owner is the user who runs cloudlet
    (``is_own``) or root (``is_roots``)."""

    path: str
    kind: Literal["file", "folder", "link"]
    size: int = 0
    executable: bool = False
    link: str = ""
    mode: int = 0
    foreign_owner: int = 0
    is_own: bool = True
    is_roots: bool = False
    data: bytes = field(default=b"", repr=False)
    """The content of a file that is not on this computer."""

    @property
    def usual_mode(self) -> int:
        return 0o755 if self.executable or self.kind == "folder" else 0o644

    @property
    def sent_mode(self) -> int:
        """The file's mode on the phone. It is the usual 644 or 755 if only the group bits differ,
        because they vary between git checkouts, and a changed mode restarts the service."""
        return self.mode if self.mode and (self.mode ^ self.usual_mode) & 0o707 else self.usual_mode


class Disk(Protocol):
    """An application's folder. Paths are relative to the first compose file. May raise OSError,
    and the methods that ask git GitError."""

    def shown(self, path: str) -> str: ...

    def absolute(self, path: str) -> str: ...

    def read(self, path: str) -> bytes:
        """Returns a file that cloudlet parses, such as a compose file. Its size has a limit."""
        ...

    def read_mounted(self, path: str) -> bytes:
        """Returns a file as the service that mounts it must see it. The caller limits its size."""
        ...

    def read_start(self, path: str, size: int) -> bytes:
        """Returns up to ``size`` bytes of a file as they are stored, however large it is."""
        ...

    def contents(self, volume: str, files: Iterable[DiskEntry]) -> dict[str, FileContent]:
        """Describes the files for a volume as its services must see them, at any size."""
        ...

    def tracked(self, path: str) -> Collection[str]:
        """Returns the files that git tracks, relative to the folder; for a file, its name."""
        ...

    def is_ignored(self, path: str) -> bool:
        """Returns whether git ignores the path."""
        ...

    def ignored(self, path: str) -> Collection[str]:
        """Returns the files that git ignores, in the form of :meth:`tracked`. A folder stands for
        all of its files."""
        ...

    def ignored_as_secret(self, path: str, names: Iterable[str]) -> Collection[str]:
        """Returns those of the folder's files ``names`` that `add` has made git ignore."""
        ...

    def is_template(self, path: str) -> bool:
        """Returns whether reading fills in placeholders there, which an import would not do."""
        ...

    def committed(self, path: str) -> Collection[tuple[str, str]]:
        """Returns the relative path and object id of each file in the folder's git history."""
        ...

    def empty_submodules(self, path: str) -> Collection[str]:
        """Returns the submodules that are not checked out: at, below or above ``path``."""
        ...

    def look(self, path: str) -> DiskEntry | None:
        """Returns the file or folder at ``path``, following symlinks; ``None`` if it is missing."""
        ...

    def walk(self, path: str, skip: Callable[[str], bool]) -> Iterator[DiskEntry]:
        """Lists a folder recursively, sorted, without following symlinks. Paths for which ``skip``
        returns true are left out, with everything below them."""
        ...


def normalize_path(folder: str, path: str) -> str:
    """Resolves ``path`` relative to ``folder``, and normalizes it."""
    whole = path if path.startswith("~") else posixpath.join(folder, path)
    return posixpath.normpath(whole).replace("//", "/")


def is_local(path: str) -> bool:
    """Whether a mount's source is a relative path. cloudlet never looks up an absolute or ``~``
    path on the user's computer, because it refers to the host that runs the container."""
    return not path.startswith(("/", "~"))


def shown(path: str) -> str:
    """Formats a path as in a compose file, with ``./`` before a relative one."""
    is_bare = not path.startswith(("/", "~")) and path.partition("/")[0] not in (".", "..")
    return f"./{path}" if is_bare else path
