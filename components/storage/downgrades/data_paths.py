"""Describes what a service finds at each path of its container. Does no I/O."""

import posixpath
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, replace
from enum import StrEnum
from pathlib import PurePosixPath
from typing import Any, Self

from components.compose import storage
from components.compose.folders.data_folders import is_release
from components.compose.model import Mount
from components.compose.system_paths import is_system

# Stands for a bind mount's source, which may have a secret. No volume's name has a space.
BIND_MOUNT = "bind mount"


class Backing(StrEnum):
    """What a mount's files are. The phones store these values."""

    VOLUME = "volume"
    # A bind mount, a network share, or a volume with a device or a templated name. Nothing lists
    # its files, so it counts as having data.
    UNSEEN = "unseen"
    # A release, a config or a secret.
    GIVEN = "given"
    # Also a part of the phone's system, such as /tmp or a socket.
    TEMPORARY = "temporary"


@dataclass(frozen=True, kw_only=True)
class DataPath:
    """At ``target``, a service has the folder ``subpath`` of ``source``."""

    target: str
    source: str = ""
    subpath: str = ""
    backing: Backing = Backing.VOLUME
    is_written: bool = True

    @property
    def is_data(self) -> bool:
        """Whether the service may write files there that outlive its task."""
        return self.is_written and self.backing in (Backing.VOLUME, Backing.UNSEEN)

    @property
    def place(self) -> str:
        """Names the files, wherever they are mounted."""
        return f"{self.source}/{self.subpath}" if self.source and self.subpath else self.source

    @classmethod
    def parse(cls, fields: Mapping[str, Any]) -> Self:
        """Reverses ``asdict``."""
        return cls(
            target=str(fields["target"]),
            source=str(fields["source"]),
            subpath=str(fields["subpath"]),
            backing=Backing(fields["backing"]),
            is_written=bool(fields["is_written"]),
        )


def of_mounts(mounts: Iterable[Mount], files: Iterable[str] = ()) -> tuple[DataPath, ...]:
    """Describes a service's mounts. ``files`` has the targets of its configs and secrets."""
    given = (_given(target) for target in files if target.startswith("/"))
    return tuple(sorted([*map(_of_mount, mounts), *given], key=lambda path: path.target))


def at(paths: Iterable[DataPath], target: str) -> DataPath:
    """Returns what a container with these mounts has at ``target``."""
    inner = PurePosixPath(target)
    above = (path for path in paths if inner.is_relative_to(path.target))
    if not (mount := max(above, key=lambda path: len(path.target), default=None)):
        return DataPath(target=target, backing=Backing.TEMPORARY)
    subpath = normalized(f"{mount.subpath}/{inner.relative_to(mount.target)}")
    return replace(mount, target=target, subpath=subpath.lstrip("/"))


def normalized(path: str) -> str:
    """Returns the absolute path in its shortest form."""
    return posixpath.normpath(f"/{path.lstrip('/')}")


def _of_mount(mount: Mount) -> DataPath:
    target, options = normalized(mount.target), mount.volume_driver_options
    is_bind = mount.type == "bind"
    if not is_bind and is_release(mount.source):
        return _given(target)
    is_in_memory = "tmpfs" in (mount.type, options.get("type"))
    if not mount.source or is_in_memory or (is_bind and is_system(mount.source)):
        return DataPath(target=target, backing=Backing.TEMPORARY)
    is_remote = storage.is_remote(mount.volume_driver, options)
    is_unseen = is_bind or is_remote or "device" in options or "{{" in mount.source
    return DataPath(
        target=target,
        source=BIND_MOUNT if is_bind else mount.source,
        subpath=normalized(mount.volume_subpath).lstrip("/"),
        backing=Backing.UNSEEN if is_unseen else Backing.VOLUME,
        is_written=not mount.read_only,
    )


def _given(target: str) -> DataPath:
    return DataPath(target=normalized(target), backing=Backing.GIVEN, is_written=False)
