"""Gives each ``VOLUME`` of a service's image a named volume. Does no I/O.

Compose reuses a container's anonymous volumes, but Swarm deletes them with each task. Replicas
do not share these volumes, as under Compose.
"""

from collections.abc import Iterable
from dataclasses import replace

from components.base.absolute_paths import normalized

from . import slots
from .folders.data_folders import key_of
from .identifiers import NAMESPACE_LABEL
from .model import Mount, Service
from .storage import is_image_volume, leaves_volume, shares_a_phone


def keeps_image_volumes(service: Service) -> bool:
    """Returns whether the service gets such volumes."""
    return service.mode in ("replicated", "global") and not leaves_volume(service.labels)


def volume_for(stack: str, service: Service, path: str) -> str:
    """Returns the volume's name, which is the same as for the bare path under ``volumes``."""
    return f"{stack}_{key_of(service.name + path, 'of')}"


def uncovered(service: Service, declared: Iterable[str]) -> list[str]:
    """Returns the paths without a mount. A mount of a parent folder does not count for Docker."""
    targets = (mount.target for mount in (*service.mounts, *service.configs, *service.secrets))
    return sorted({*map(normalized, declared)} - {"/", *map(normalized, targets)})


def with_volumes(stack: str, service: Service, paths: Iterable[str]) -> Service:
    """Returns the service with a named volume at each path."""
    mounts = (_named(stack, service, Mount(type="volume", target=path)) for path in paths)
    return replace(service, mounts=(*service.mounts, *mounts))


def without_anonymous(stack: str, service: Service) -> Service:
    """Returns the service with a name for each volume that its file lists as a bare path."""
    mounts = (
        _named(stack, service, mount) if mount.type == "volume" and not mount.source else mount
        for mount in service.mounts
    )
    return replace(service, mounts=tuple(mounts))


def with_slots(stack: str, service: Service) -> Service:
    """Returns the service with those volumes once for each replica, if two may share a phone.
    Otherwise each phone has its own volume of one name. Spread replicas, which get no pin, are no
    exception: two of them on one phone must not write the same files."""
    if not shares_a_phone(service):
        return service
    further = (
        replace(mount, source=slots.name_for(mount.source, slot))
        for mount in service.mounts
        if mount.source == volume_for(stack, service, mount.target)
        for slot in range(2, service.replicas + 1)
    )
    return replace(service, mounts=(*service.mounts, *further))


def without_slots(service: Service) -> Service:
    """Reverses :func:`with_slots`."""
    mounts = (
        mount
        for mount in service.mounts
        if not is_image_volume(service, mount) or slots.split(mount.source)[1] == 1
    )
    return replace(service, mounts=tuple(mounts))


def _named(stack: str, service: Service, mount: Mount) -> Mount:
    source = volume_for(stack, service, mount.target)
    return replace(mount, source=source, volume_labels={NAMESPACE_LABEL: stack})
