"""Describes the files of a folder or a volume. Does no I/O."""

import stat
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field

PIECE = 128 * 1024
ROOT_USER = "0:0"
ACCESS_ACL, DEFAULT_ACL = "system.posix_acl_access", "system.posix_acl_default"
_MOST_LISTED = 10
_MOST_NAMED = 3


@dataclass(frozen=True, kw_only=True, slots=True)
class FileEntry:
    """A file, folder or symlink. ``origin`` is its source path; ``mode`` includes its type.
    ``acls`` has the extended attributes of its POSIX ACLs, which a listing leaves out."""

    origin: str = ""
    mode: int = stat.S_IFDIR | 0o755
    size: int = 0
    modified: int = 0
    owner: str = ROOT_USER
    link: str = ""
    acls: Mapping[str, bytes] = field(default=frozendict(), compare=False)

    @property
    def is_folder(self) -> bool:
        return stat.S_ISDIR(self.mode)

    @property
    def is_file(self) -> bool:
        return stat.S_ISREG(self.mode)

    @property
    def is_link(self) -> bool:
        return stat.S_ISLNK(self.mode)

    @property
    def copied_mode(self) -> int:
        """The mode without a file's setuid and setgid, which would grant the rights of the copy's
        owner."""
        return self.mode & (0o7777 if self.is_folder else 0o1777)

    @property
    def permissions(self) -> int:
        """The mode in a mirror, which has no special bits, and no folder closed to its owner."""
        return self.mode & 0o777 | (0o700 if self.is_folder else 0)


# The entries of a folder, by their path below it. The folder itself has the path "".
Tree = Mapping[str, FileEntry]


def shown(name: str) -> str:
    """Escapes a file name for printing, because a container may put terminal codes into it."""
    return name if name.isprintable() else repr(name)


def first_names(paths: Sequence[str]) -> str:
    """Names the first paths in one line. Pulumi's display tears a longer note apart."""
    return ", ".join([*map(shown, paths[:_MOST_NAMED]), *["…"] * (len(paths) > _MOST_NAMED)])


def listed(lines: Iterable[str]) -> str:
    """Formats the first lines as a bullet list, followed by the number of omitted lines."""
    every = [f"- {line}" for line in lines]
    more = [f"- and {len(every) - _MOST_LISTED} more"] if len(every) > _MOST_LISTED else []
    return "\n".join([*every[:_MOST_LISTED], *more])
