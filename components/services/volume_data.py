"""Warns that a rollback restores a service's old version, but not the data in its volumes."""

from collections.abc import Iterator

from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.model import Mount
from components.compose.storage import is_local_data
from components.project.hints import hint
from components.remote.swarm_objects import MountSpec, ServiceSpec

from .disk_marks import mounts_of


def image_warnings(spec: ServiceSpec, *, can_update: bool) -> Iterator[str]:
    """Yields the preview's warning for an image change, if the service writes to a local volume."""
    volumes = sorted(
        {mount.get("Source", "") for mount in mounts_of(spec) if _is_written_local_volume(mount)}
    )
    if not volumes:
        return
    remedy = f"run `{hint('backup')}` before such an update"
    if can_update:
        stack = spec.get("Labels", {}).get(NAMESPACE_LABEL, "…")
        remedy = f"`{hint('update', app=stack)}` instead of `up` can roll back both"
    yield (
        f"{spec['Name']}: if its new image changes the data in {', '.join(volumes)}, that data "
        f"will not roll back; {remedy}"
    )


def _is_written_local_volume(mount: MountSpec) -> bool:
    if mount["Type"] != "volume" or mount.get("ReadOnly"):
        return False
    driver = mount.get("VolumeOptions", {}).get("DriverConfig", {})
    return is_local_data(
        Mount(
            type="volume",
            source=mount.get("Source", ""),
            target=mount["Target"],
            volume_driver=driver.get("Name"),
            # A preview may not know an option that has a secret.
            volume_driver_options={
                key: str(option) for key, option in driver.get("Options", {}).items()
            },
        )
    )


def restore_advice(spec: ServiceSpec) -> str:
    """Returns advice for when the old version fails after a rollback: restore the whole stack's
    volumes from a backup, because the data is often in a different service, such as a database."""
    stack = spec.get("Labels", {}).get(NAMESPACE_LABEL, "…")
    return (
        "data does not roll back, and the new version may have changed it; if you have a backup "
        f"from before the update, `{hint('restore', file='<file>', volumes=stack)}` brings the "
        "old data back"
    )
