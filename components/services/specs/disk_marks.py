"""Keeps a service from starting on the empty mount point of a missing disk. Does no I/O.

cloudlet creates a marker folder on the disk, and adds a bind mount of it to the service. Swarm
rejects and retries a task whose bind source is missing, so this also works after a reboot.
"""

import posixpath
from collections.abc import Iterable

from components.compose import slots
from components.compose.storage import home_constraint
from components.compose.system_paths import is_system
from components.remote.swarm_objects import ContainerSpec, MountSpec, ServiceSpec

MARK = ".cloudlet-disk"
_USUAL_MOUNT_POINTS = ("/mnt/", "/media/", "/run/media/")


def is_mark(mount: MountSpec) -> bool:
    """Returns whether cloudlet added this mount, to keep a task from starting without its disk."""
    return mount.get("Type") == "bind" and str(mount.get("Source")).endswith(f"/{MARK}")


def is_usual_for_disks(path: str) -> bool:
    """Returns whether the path is below a common mount point, such as /mnt or /media."""
    return f"{path}/".startswith(_USUAL_MOUNT_POINTS)


def may_be_on_disk(path: str) -> bool:
    """Returns whether a phone's path may be on a memory card or a USB disk."""
    return path.startswith("/") and (is_usual_for_disks(path) or not is_system(path))


def sent_mounts(spec: ServiceSpec) -> list[MountSpec]:
    """Returns the mounts in Docker's spec of a service."""
    container = spec["TaskTemplate"].get("ContainerSpec") or {}
    return container.get("Mounts") or []


def mounts_of(spec: ServiceSpec) -> list[MountSpec]:
    """Returns the :func:`sent_mounts`, with the volume of each slot in the place of a template."""
    mounts: list[MountSpec] = []
    for mount in sent_mounts(spec):
        # In a preview, a value from another resource is no string yet.
        if first := slots.first_of(str(mount.get("Source", ""))):
            mounts.extend({**mount, "Source": name} for name in _slot_volumes(spec, first))
        else:
            mounts.append(mount)
    return mounts


def _slot_volumes(spec: ServiceSpec, first: str) -> list[str]:
    """A stopped service has no replicas, but its constraints still name its volumes."""
    constraints = spec["TaskTemplate"].get("Placement", {}).get("Constraints") or ()
    count = 1
    while home_constraint(slots.name_for(first, count + 1)) in constraints:
        count += 1
    count = max(count, int(spec["Mode"].get("Replicated", {}).get("Replicas", 0)))
    return [slots.name_for(first, slot) for slot in range(1, count + 1)]


def phone_paths(spec: ServiceSpec) -> dict[str, MountSpec]:
    """Returns the service's mounts that may be on a removable disk, by their host path."""
    mounts_by_path: dict[str, MountSpec] = {}
    for mount in (mount for mount in mounts_of(spec) if not is_mark(mount)):
        options = mount.get("VolumeOptions", {}).get("DriverConfig", {}).get("Options", {})
        path = mount.get("Source", "") if mount["Type"] == "bind" else ""
        if {"bind", "rbind"} & {*options.get("o", "").split(",")}:
            path = options.get("device", "")
        if may_be_on_disk(path):
            mounts_by_path.setdefault(posixpath.normpath(path), mount)
    return mounts_by_path


def mount_points(spec: ServiceSpec) -> set[str]:
    """Returns the mount points of the removable disks that a service's spec already requires."""
    return {
        posixpath.dirname(mount.get("Source", "")) for mount in mounts_of(spec) if is_mark(mount)
    }


def with_marks(spec: ServiceSpec, points: Iterable[str]) -> ServiceSpec:
    """Returns the spec with bind mounts that fail unless disks are mounted at ``points``."""
    paths, marks = phone_paths(spec), list[MountSpec]()
    for number, point in enumerate(sorted(points)):
        source, target = f"{point}/{MARK}", f"/run/cloudlet-disk-{number}"
        mark = MountSpec(Type="bind", Source=source, Target=target, ReadOnly=True)
        whole = paths.get(point)
        # If the service mounts the whole disk, the marker is mounted onto itself, so that the
        # service cannot delete it. It is writable, because the service may chown all its files.
        if whole and whole["Type"] == "bind" and not whole.get("ReadOnly"):
            mark = MountSpec(
                Type="bind", Source=source, Target=posixpath.join(whole["Target"], MARK)
            )
        marks.append(mark)
    if not marks and not mount_points(spec):
        return spec
    task = spec["TaskTemplate"]
    mounts = [*(mount for mount in sent_mounts(spec) if not is_mark(mount)), *marks]
    container: ContainerSpec = {**task["ContainerSpec"], "Mounts": mounts}
    return {**spec, "TaskTemplate": {**task, "ContainerSpec": container}}
