"""Waits for the fillers of a service's folders, and reports what they have done."""

from collections.abc import Mapping
from typing import Any

from components.compose.folders.data_folders import RELEASE_LABEL, is_release
from components.compose.folders.filler import WRITTEN
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import ServiceSpec
from components.services.log_stream import read_log
from components.services.sending import wants_tasks
from components.services.specs.disk_marks import mounts_of

from .waiting import progress_of, wait_converged

_MAX_LINES = 20


def await_releases(manager: Engine, spec: ServiceSpec) -> None:
    """Waits until each phone has the service's released folders. Pulumi does not wait for an
    unchanged filler, which may only just start on a new phone."""
    if not wants_tasks(spec):
        return
    for mount in (mount for mount in mounts_of(spec) if is_release(mount.get("Source", ""))):
        if version := mount.get("VolumeOptions", {}).get("Subpath"):
            for filler in manager.get(
                "/services", filters={"label": [f"{RELEASE_LABEL}={version}"]}
            ):
                name, volume = filler["Spec"]["Name"], mount.get("Source")
                is_own = any(filled.get("Source") == volume for filled in mounts_of(filler["Spec"]))
                if is_own and not progress_of(manager, name).converged:
                    wait_converged(manager, name)


def read_only_advice(storage: Mapping[str, Any], failure: str) -> str:
    """Returns advice if a service has failed to write, and a mount without ``:ro`` is read-only."""
    folders = storage.get("folders", {}).items()
    guessed = [name for name, folder in folders if is_release(name) and "written" in folder]
    if not guessed or "read-only file system" not in failure.lower():
        return ""
    return f"cloudlet mounts {', '.join(guessed)} read-only; to write there, add :rw to the mount"


def fills_written_volume(spec: ServiceSpec) -> bool:
    """Returns whether this is a helper service that copies a folder into a writable volume."""
    container = spec["TaskTemplate"].get("ContainerSpec") or {}
    arguments: list[str] = container.get("Args") or []
    return arguments[-1:] == [WRITTEN]


def report(manager: Engine, spec: ServiceSpec) -> list[str]:
    """Returns the service's log if it copies a folder into a writable volume, or else no lines."""
    if not fills_written_volume(spec):
        return []
    name = spec["Name"]
    lines: list[str] = []
    try:
        filters = {"service": [name], "desired-state": ["running"]}
        for task in manager.get("/tasks", filters=filters):
            lines += read_log(manager, f"/tasks/{task['ID']}")
    except PhoneError as error:
        return [f"{name}: cannot read which files it has set aside: {error}"]
    has_set_aside = any(line.startswith("set ") for line in lines)
    if len(lines) > _MAX_LINES:
        lines[_MAX_LINES:] = [f"its log has {len(lines) - _MAX_LINES} more lines"]
    if has_set_aside:
        lines.append(f"`{hint('volumes')}` has the command that puts these files back")
    return [f"{name}: {line}" for line in lines]
