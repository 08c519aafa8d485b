"""Decides which mounts of a service hold data that exists on one phone only. Does no I/O.

Placement, draining, upgrades, backups and restore all follow these rules.
"""

from collections.abc import Iterable, Mapping

from . import slots
from .folders.data_folders import is_release, key_of
from .identifiers import FOLDERS_LABEL, LEAVES_VOLUME_LABEL, VOLUME_LABEL
from .keys.labels import is_on
from .model import Mount, Service
from .system_paths import may_have_data

_OF_ONE_TASK = (".Task.ID", ".Task.Name")
_OF_ONE_SERVICE = (".Service.", *_OF_ONE_TASK)


def is_remote(driver: str | None, options: Mapping[str, str]) -> bool:
    """Whether a volume may be network storage, such as NFS, which all phones share."""
    return driver not in (None, "", "local") or options.get("type", "").startswith(("nfs", "cifs"))


def is_local_data(mount: Mount) -> bool:
    """Whether the mount has files on the phone's disk that outlive a task."""
    if mount.type == "bind":
        return may_have_data(mount.source)
    options = mount.volume_driver_options
    return (
        mount.type == "volume"
        and bool(mount.source)
        and not is_release(mount.source)
        and options.get("type") != "tmpfs"
        and not is_remote(mount.volume_driver, options)
    )


def is_data(mount: Mount) -> bool:
    """Whether the mount has files that outlive a task, on the phone or on network storage."""
    is_shared = is_remote(mount.volume_driver, mount.volume_driver_options)
    return is_local_data(mount) or (is_shared and bool(mount.source))


def is_written_data(mount: Mount) -> bool:
    """Whether a service may write such files."""
    return is_data(mount) and not mount.read_only


def writable_sources(service: Service) -> list[str]:
    """Returns the local volumes and bind-mounted data folders to which the service may write."""
    mounts = (mount for mount in service.mounts if is_local_data(mount) and not mount.read_only)
    return list(dict.fromkeys(mount.source for mount in mounts))


def is_private_name(volume: str) -> bool:
    """Whether a template in the volume's name gives each service a different volume."""
    return "{{" in volume and any(template in volume for template in _OF_ONE_SERVICE)


def is_name_of_one_task(volume: str) -> bool:
    """Whether a template in the volume's name gives each task a new volume. A slot does not: the
    task that replaces another one has its slot."""
    return "{{" in volume and any(template in volume for template in _OF_ONE_TASK)


def has_host_port(service: Service) -> bool:
    """Whether a task publishes a fixed host port, so that no second task can start on its phone."""
    return any(port.mode == "host" and port.published for port in service.ports)


def shares_a_phone(service: Service) -> bool:
    """Whether the service has several replicas, and allows them to run on the same phone."""
    return (
        service.mode.startswith("replicated")
        and service.replicas > 1
        and service.placement.max_replicas_per_node != 1
        and not has_host_port(service)
    )


def leaves_volume(labels: Mapping[str, str]) -> bool:
    """Whether a service's labels let it move to another phone without its volumes' data. The script
    ``drain_phones.sh`` applies the same rule."""
    return is_on(labels, LEAVES_VOLUME_LABEL)


def needs_its_data(service: Service) -> bool:
    """Whether a service must be kept on the phone that has its local data. This is false for a
    global service, because its tasks never move anyway."""
    return service.mode.startswith("replicated") and not leaves_volume(service.labels)


def volumes_to_pin(service: Service) -> tuple[str, ...]:
    """Returns the local volumes that pin the service to one phone.

    That excludes volumes with a ``device``, which the user provides, and templated names such as
    ``data-{{.Task.Slot}}``, which denote several volumes.
    """
    if not needs_its_data(service) or _is_spread(service):
        return ()
    names = {
        mount.source
        for mount in service.mounts
        if mount.type == "volume"
        and is_local_data(mount)
        and "device" not in mount.volume_driver_options
        and "{{" not in mount.source
    }
    return tuple(sorted(names))


def is_image_volume(service: Service, mount: Mount) -> bool:
    """Whether cloudlet has named the volume, for an image's ``VOLUME`` or a bare path."""
    key = key_of(service.name + mount.target, "of")
    return mount.type == "volume" and slots.split(mount.source)[0].endswith(f"_{key}")


def spread_image_volumes(service: Service) -> set[str]:
    """Returns the volumes that cloudlet has named for a service that its file spreads over phones.
    The file has not asked for them, so they must not cause a refusal that can be avoided."""
    if service.mode != "global" and not _is_spread(service):
        return set()
    return {mount.source for mount in service.mounts if is_image_volume(service, mount)}


def phone_folders(service: Service) -> dict[str, bool]:
    """Returns the sources of the service's bind mounts of data, and whether it may write each."""
    written = writable_sources(service)
    binds = (mount for mount in service.mounts if mount.type == "bind" and is_local_data(mount))
    return {mount.source: mount.source in written for mount in binds}


def folders_to_pin(service: Service) -> tuple[str, ...]:
    """Returns the written bind mounts that pin the service to one phone. Several replicas are not
    pinned, because each may have its own data on a different phone."""
    if service.mode != "replicated" or service.replicas > 1 or leaves_volume(service.labels):
        return ()
    return tuple(sorted(path for path, is_written in phone_folders(service).items() if is_written))


def _is_spread(service: Service) -> bool:
    placement = service.placement
    is_limited = 0 < placement.max_replicas_per_node < service.replicas
    return service.replicas > 1 and (is_limited or bool(placement.spread) or has_host_port(service))


def home_constraint(volume: str) -> str:
    """Returns the placement constraint that selects the phone with the volume's data."""
    return f"node.labels.{VOLUME_LABEL}{volume} == true"


def folders_constraint(service: str) -> str:
    """Returns the placement constraint that selects the phone with a service's bind mounts."""
    return f"node.labels.{FOLDERS_LABEL}{service} == true"


def strip_home_constraints(constraints: Iterable[str]) -> tuple[str, ...]:
    """Removes the constraints that cloudlet added to pin a service to its data."""
    return tuple(
        constraint
        for constraint in constraints
        if not constraint.startswith(
            (f"node.labels.{VOLUME_LABEL}", f"node.labels.{FOLDERS_LABEL}")
        )
    )
