"""The folders that a ``docker compose`` file mounts, and who owns their files. Does no I/O."""

import hashlib
import json
import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Literal

# The key of a bind mount that chooses its folder's role.
ROLE = "x-cloudlet-role"
# A container label, plus the volume's key. Its value changes with the mirrored files, so that an
# edit shows in the plan and restarts the service.
FILES_LABEL = "cloudlet-files."
# With this file in a volume, its filler changes nothing. A local folder with it counts as missing.
KEEP_FILE = ".cloudlet-keep"
# Ends the name of the volume that has a folder's versions. The phones' scripts know it, too.
RELEASE_SUFFIX = ".release"
# The filler of a folder's version has this label, whose value is the version.
RELEASE_LABEL = "cloudlet-release"
# The checksums that each file has had, by its path.
Versions = Mapping[str, Sequence[str]]
_LONGEST_KEY = 32


def key_of(path: str, kind: str = "") -> str:
    """Names the volume or config that replaces a bind mount: ``dir-data`` for ``./data``.

    Running labs find their data by this name, so it may never change. It depends on the path alone,
    and a hash separates paths that would have the same name, such as ``a/b`` and ``a-b``.
    """
    kind = kind or {"/": "root", "~": "home"}.get(path[0], "dir")
    key = "-".join([kind, *re.findall(r"[a-z0-9]+", path.lower())])
    if len(key) <= _LONGEST_KEY and re.fullmatch(r"(~?/)?[a-z0-9]+(/[a-z0-9]+)*", path):
        return key
    while len(key) > _LONGEST_KEY - 7 and key.count("-") > 1:
        key = f"{kind}-{key.split('-', 2)[2]}"
    return f"{key[: _LONGEST_KEY - 7]}_{hashlib.sha256(path.encode()).hexdigest()[:6]}"


def is_release(volume: str) -> bool:
    """Whether the volume has the versions of a folder, which are the same on every phone."""
    return bool(re.search(r"_dir[-_]", volume)) and volume.endswith(RELEASE_SUFFIX)


class FolderRole(StrEnum):
    """Who owns a folder's data: the phone after one copy, or the computer. Phones store this.
    A release has no data: its files are part of a service's version."""

    IMPORT = "import"
    MIRROR = "mirror"
    RELEASE = "release"


@dataclass(frozen=True, kw_only=True)
class KnownFolder:
    """What the last `up` knew of a folder. A folder that never had files has no ``role``. ``mark``
    is the value of its label. ``is_inferred`` is true if that `up` did not record roles yet."""

    role: FolderRole | None = None
    mark: str = ""
    is_inferred: bool = False
    is_written: bool = False
    """A mount lacked ``:ro``."""
    services: frozenset[str] = frozenset()
    """The Swarm services that mounted it, without a release's fillers."""
    shared_files: frozenset[str] = frozenset()
    """The files in its volume that services mounted singly."""
    file_configs: frozenset[str] = frozenset()
    """The lab's configs that replaced mounted files, without their hashes."""
    had: Versions = field(default_factory=dict[str, Sequence[str]])
    may_remove_many: bool = False
    is_pruned: bool = False
    """For a release: the files that this computer had, whether a version may remove many of them,
    and whether it removes all absent files."""
    archive: Callable[[], bytes] = field(default=bytes, compare=False, repr=False)
    """For a release: returns the deployed tar.gz, or no bytes if it is unknown."""


@dataclass(frozen=True, kw_only=True)
class FileContent:
    """A file's SHA-256 and size. ``data`` is set if it differs from what ``origin`` stores."""

    origin: str = ""
    checksum: str = ""
    size: int = 0
    is_sqlite: bool = False
    data: bytes | None = field(default=None, repr=False)


@dataclass(frozen=True, kw_only=True)
class MirroredFile:
    """A file, folder or symlink as its volume must have it. ``owner`` is ``UID:GID``."""

    kind: Literal["file", "folder", "link"]
    mode: int
    owner: str
    link: str = ""
    content: FileContent = FileContent()

    @property
    def checksum(self) -> str:
        return link_checksum(self.link) if self.kind == "link" else self.content.checksum


def link_checksum(target: str) -> str:
    """Returns a symlink's checksum as ``fill_volume.sh`` computes it."""
    return "link" + hashlib.sha256(f"{target}\n".encode(errors="surrogateescape")).hexdigest()


@dataclass(frozen=True, kw_only=True)
class WrittenMount:
    """A mount in a compose file. ``key`` has the form ``services.web.volumes[0]``."""

    file: str = ""
    key: str = ""
    target: str = ""
    read_only: bool = False

    @property
    def place(self) -> str:
        return f"{self.file}: {self.key}"

    def with_role(self, source: str, role: FolderRole) -> str:
        """Returns the mount in the long syntax, since the short one has no room for a role."""
        keys = ["type: bind", f"source: {_in_yaml(source)}", f"target: {_in_yaml(self.target)}"]
        if self.read_only or role is FolderRole.RELEASE:
            keys.append("read_only: true")
        return "{" + ", ".join([*keys, f"{ROLE}: {role}"]) + "}"


@dataclass(frozen=True, kw_only=True)
class SharedFile:
    """A file that a service mounts singly from its folder's volume. ``name`` is relative to that
    folder. ``own_volumes`` are the volumes that the file may have had without sharing."""

    name: str
    path: str
    own_volumes: tuple[str, ...]
    mount: WrittenMount = field(compare=False)

    def separate_mount(self, role: FolderRole) -> str:
        """Returns the mount with which the file has its own volume."""
        line = self.mount.with_role(self.path, role)
        # Without that key, a small file becomes a config.
        return line if self.mount.read_only else line.removesuffix("}") + ", read_only: false}"


def _in_yaml(path: str) -> str:
    if re.fullmatch(r"[\w./-]+", path):
        return path
    return json.dumps(path.replace("$", "$$"), ensure_ascii=False)


@dataclass(frozen=True, kw_only=True)
class DataFolder:
    """A folder that a ``docker compose`` file bind-mounts, and the volume that replaces it."""

    volume: str
    path: str
    place: str = ""
    """The folder's absolute path, to find other stacks that mount it."""
    is_written: bool = True
    source: str = ""
    """The absolute path that `up` copies into the volume once; empty if nothing is to import."""
    is_file: bool = False
    left_out: frozenset[str] = frozenset()
    """The subpaths that belong to other mounts, so that no import or backup copies them."""
    user: str = ""
    """The numeric user of the services that mount it."""
    is_required: bool = False
    """The volume must not start empty."""
    is_expected: bool = False
    """The lab's file says that some computer has data to import."""
    role: FolderRole | None = None
    """The planned role. The volume's record overrules it, unless the compose file has chosen it."""
    is_chosen: bool = False
    has_default_role: bool = False
    """The role comes from the rules for a new folder, not from the compose file or the state."""
    may_be_release: bool = False
    """For another role: no mount demands to write, and the folder seems small enough."""
    outside_git: tuple[str, ...] = ()
    """For a release: the files that git does not track, apart from caches."""
    git_error: str = ""
    """For a release: why ``outside_git`` is unknown."""
    mount: WrittenMount = field(default=WrittenMount(), compare=False)
    mark: str = ""
    last_mark: str = ""
    """The mark in Pulumi's state."""
    has_filler: bool = False
    is_new: bool = False
    """Pulumi's state does not show which of the folder's files are deployed; the phones know."""
    shared_files: tuple[SharedFile, ...] = ()
    last_shared: frozenset[str] = frozenset()
    """The names of the shared files in Pulumi's state."""
    deleted: Versions = field(default_factory=dict[str, Sequence[str]], compare=False)
    kept: tuple[str, ...] = ()
    """For a release, of the files that only the deployed version has: which the user has deleted,
    and which stay."""
    archive: bytes = field(default=b"", compare=False, repr=False)
    """For a release: the tar.gz that the phones get, with the ``kept`` files."""
    list_files: Callable[[], Mapping[str, MirroredFile]] | None = field(
        default=None, compare=False, repr=False
    )
    """Lists the files to mirror, with "" for the folder itself. ``None`` if it has no files."""

    @property
    def plain_volume(self) -> str:
        """The volume that the folder has as a mirror or an import."""
        return self.volume.removesuffix(RELEASE_SUFFIX)

    @property
    def release_volume(self) -> str:
        return self.plain_volume + RELEASE_SUFFIX

    def mount_line(self, role: FolderRole) -> str:
        """Returns the mount that gives the folder this role."""
        return self.mount.with_role(self.path, role)

    @property
    def newly_shared(self) -> list[SharedFile]:
        return [file for file in self.shared_files if file.name not in self.last_shared]

    @property
    def is_edited(self) -> bool:
        return self.mark != self.last_mark

    @property
    def has_files(self) -> bool:
        return bool(self.source or self.list_files)

    @property
    def needs_transfer(self) -> bool:
        """Whether the files reach the volume only if `up` copies them over SSH."""
        return bool(self.source or self.is_required or (self.list_files and not self.has_filler))
