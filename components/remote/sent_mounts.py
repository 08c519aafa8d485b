"""Reads the mounts in Docker's spec of a service as those of a compose file. Does no I/O."""

from typing import cast

from components.compose.model import Mount, MountType

from .swarm_objects import MountSpec


def as_mount(mount: MountSpec) -> Mount:
    """Returns what decides which files the mount has, and whether it may write them."""
    options = mount.get("VolumeOptions") or {}
    driver = options.get("DriverConfig") or {}
    return Mount(
        type=cast("MountType", mount["Type"]),
        # In a preview, a value from another resource is no string yet.
        source=str(mount.get("Source", "")),
        target=str(mount["Target"]),
        read_only=bool(mount.get("ReadOnly")),
        volume_driver=driver.get("Name"),
        volume_driver_options=driver.get("Options") or {},
        volume_subpath=str(options.get("Subpath", "")),
    )
