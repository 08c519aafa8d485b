"""Lists the data of a lab that a backup does not contain."""

import re
from collections.abc import Collection, Iterable, Iterator

from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import mounted
from components.compose.folders.data_folders import is_release
from components.compose.identifiers import LEAVES_VOLUME_LABEL
from components.compose.storage import leaves_volume
from components.compose.system_paths import may_have_data
from components.remote.swarm_objects import MountSpec, ServiceObject, ServiceSpec
from components.services.specs.disk_marks import is_mark
from components.services.specs.docker_spec import is_remote_mount
from components.storage.volumes import inventory
from components.storage.volumes.scan_model import Copy

_ANONYMOUS = re.compile("[0-9a-f]{64}")
# This volume holds only images, which `up` builds or pulls again.
_REGISTRY = "cloudlet-registry"


def on_phones(
    lab: DeployedLab, services: Collection[ServiceObject], saved: Iterable[mounted.PhoneVolume]
) -> list[str]:
    """Scans the phones, and describes their data that a backup of the volumes ``saved`` omits."""
    scan = inventory.scan_hosts(lab.hosts, needs_docker=False)
    places = {(held.volume.name, held.phone) for held in saved}
    return [
        *describe(services, scan.all_copies, places),
        *(f"all data on {phone}, which does not answer" for phone in scan.silent),
    ]


def report(omissions: Collection[str]) -> list[str]:
    """Returns lines for the user that list the data missing from the backup, if there is any."""
    return (
        ["The backup does not contain:", *(f"- {line}" for line in omissions)] if omissions else []
    )


def describe(
    services: Collection[ServiceObject],
    copies: Iterable[Copy],
    saved: Collection[tuple[str, str]],
) -> list[str]:
    """Describes the lab's data that a backup omits. Does no I/O. ``saved`` has the (volume, phone)
    pairs that the backup contains."""
    names, used = {name for name, _ in saved}, mounted.parse(services)
    lines = {f"the volume {name}" for name in used.keys() - names}
    for service in services:
        lines.update(_outside_of_volumes(service["Spec"]))
    remote = {
        mount.get("Source")
        for service in services
        for mount in _mounts(service["Spec"])
        if is_remote_mount(mount)
    }
    for copy in copies:
        if copy.is_empty or copy.volume in (_REGISTRY, *remote):
            continue
        if is_release(copy.volume):
            # Pulumi's state has a released folder's files.
            continue
        if copy.name:
            lines.add(f"the set-aside copy {copy.name} on {copy.phone}")
        elif _ANONYMOUS.fullmatch(copy.volume):
            lines.update(_unnamed(user, services) for user in copy.users)
        elif copy.is_writable and copy.volume not in used:
            lines.add(f"the volume {copy.volume} on {copy.phone}, which no stack names")
        elif copy.is_writable and copy.volume in names and (copy.volume, copy.phone) not in saved:
            lines.add(f"the unused copy of {copy.volume} on {copy.phone}")
    return sorted(lines)


def _unnamed(user: str, services: Iterable[ServiceObject]) -> str:
    specs = (service["Spec"] for service in services if service["Spec"]["Name"] == user)
    if any(leaves_volume(spec.get("Labels") or {}) for spec in specs):
        return (
            f"the temporary files of {user}; a restore does not need them ({LEAVES_VOLUME_LABEL})"
        )
    return f"a volume without a name, of {user}; if its data matters, mount a named volume there"


def _outside_of_volumes(spec: ServiceSpec) -> Iterator[str]:
    for mount in _mounts(spec):
        source = mount.get("Source", "")
        if mount["Type"] == "bind" and may_have_data(source) and not is_mark(mount):
            yield f"the phone's own path {source}, which {spec['Name']} mounts"
        elif is_remote_mount(mount):
            yield f"the volume {source}, whose files are on a server"


def _mounts(spec: ServiceSpec) -> list[MountSpec]:
    return spec["TaskTemplate"]["ContainerSpec"].get("Mounts") or []
