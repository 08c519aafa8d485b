"""Describes what a service finds at each path of its container. Does no I/O."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import PurePosixPath
from typing import Any, Self

from components.base.absolute_paths import normalized
from components.compose import storage
from components.compose.folders.data_folders import is_release
from components.compose.model import Mount

# Stands for a bind mount's source, which may have a secret. No volume's name has a space.
BIND_MOUNT = "bind mount"
# The server in the device of a CIFS or NFS share. It may get a new address, and keep its files.
_SERVER = re.compile(r"^(//[^/]*|[^/]*:)")


class Backing(StrEnum):
    """What a mount's files are. The phones store these values."""

    VOLUME = "volume"
    # A bind mount, a network share, or a volume with a device or a templated name. The inventory
    # does not list its files.
    UNSEEN = "unseen"
    # A release, a config or a secret.
    GIVEN = "given"
    # Also a part of the phone's system, such as /tmp or a socket.
    TEMPORARY = "temporary"


@dataclass(frozen=True, kw_only=True)
class DataPath:
    """At ``target``, a service has the folder ``subpath`` of ``source``.

    That may stand for a phone's ``folder``, on the ``phone`` that the service's constraints name.
    Or it stands for another ``device``, such as a share. Both may have a secret, so no message has
    them.
    """

    target: str
    source: str = ""
    subpath: str = ""
    backing: Backing = Backing.VOLUME
    is_written: bool = True
    folder: str = ""
    phone: str = ""
    device: str = ""

    @property
    def is_data(self) -> bool:
        """Whether the service may write files there that outlive its task."""
        return self.is_written and self.backing in (Backing.VOLUME, Backing.UNSEEN)

    @property
    def place(self) -> str:
        """Names the files in messages, wherever they are mounted."""
        is_inner = self.subpath and self.source not in ("", BIND_MOUNT)
        return f"{self.source}/{self.subpath}" if is_inner else self.source

    @property
    def location(self) -> str:
        """Identifies the files of a ``folder`` or a ``device``; empty for any others."""
        if self.folder:
            return f"{self.phone}:{normalized(f'{self.folder}/{self.subpath}')}"
        return self.device and normalized(f"{self.device}/{self.subpath}")

    def has_same_files(self, other: DataPath) -> bool:
        """Returns whether both have the same files, wherever they are mounted."""
        if self.source == other.source != BIND_MOUNT:
            # Docker keeps the definition that a volume's name had first.
            has_moved = bool(self.folder and other.folder) and self.phone != other.phone
            return self.subpath == other.subpath and not has_moved
        return bool(self.location) and self.location == other.location

    @classmethod
    def parse(cls, fields: Mapping[str, Any]) -> Self:
        """Reverses ``asdict``."""
        return cls(
            target=str(fields["target"]),
            source=str(fields["source"]),
            subpath=str(fields["subpath"]),
            backing=Backing(fields["backing"]),
            is_written=bool(fields["is_written"]),
            folder=str(fields.get("folder", "")),
            phone=str(fields.get("phone", "")),
            device=str(fields.get("device", "")),
        )


def of_mounts(
    mounts: Iterable[Mount], files: Iterable[str] = (), phone: str = ""
) -> tuple[DataPath, ...]:
    """Describes a service's mounts. ``files`` has the targets of its configs and secrets."""
    given = (_given(target) for target in files if target.startswith("/"))
    mounted = (_of_mount(mount, phone) for mount in mounts)
    return tuple(sorted([*mounted, *given], key=lambda path: path.target))


def at(paths: Iterable[DataPath], target: str) -> DataPath:
    """Returns what a container with these mounts has at ``target``."""
    inner = PurePosixPath(target)
    above = (path for path in paths if inner.is_relative_to(path.target))
    if not (mount := max(above, key=lambda path: len(path.target), default=None)):
        return DataPath(target=target, backing=Backing.TEMPORARY)
    subpath = normalized(f"{mount.subpath}/{inner.relative_to(mount.target)}")
    return replace(mount, target=target, subpath=subpath.lstrip("/"))


def _of_mount(mount: Mount, phone: str) -> DataPath:
    if mount.type == "volume" and is_release(mount.source):
        return _given(mount.target)
    if not storage.is_data(mount):
        return DataPath(target=normalized(mount.target), backing=Backing.TEMPORARY)
    path = DataPath(
        target=normalized(mount.target),
        source=mount.source,
        subpath=normalized(mount.volume_subpath).lstrip("/"),
        is_written=storage.is_written_data(mount),
    )
    unseen, options = replace(path, backing=Backing.UNSEEN), mount.volume_driver_options
    if mount.type == "bind":
        return replace(unseen, source=BIND_MOUNT, folder=normalized(mount.source), phone=phone)
    if device := str(options.get("device", "")):
        if {"bind", "rbind"} & {*str(options.get("o", "")).split(",")}:
            return replace(unseen, folder=normalized(device), phone=phone)
        return replace(unseen, device=normalized(_SERVER.sub("", device)))
    return path if storage.is_local_data(mount) and "{{" not in mount.source else unseen


def _given(target: str) -> DataPath:
    return DataPath(target=normalized(target), backing=Backing.GIVEN, is_written=False)
