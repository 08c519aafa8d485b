"""Finds the folders that an image declares with ``VOLUME``, and that get no named volume."""

import posixpath
from collections.abc import Iterable
from contextlib import suppress
from typing import Any

from components.project.hints import hint
from components.remote.engine_api import Engine, engine
from components.remote.host_cache import host_of
from components.remote.ssh import PhoneError
from components.remote.swarm_api import inspect_node, name_of
from components.remote.swarm_objects import ServiceSpec

from .readiness.task_records import container_id
from .specs.disk_marks import mounts_of


def refuse_unmounted(spec: ServiceSpec, declared: Iterable[str]) -> None:
    """Raises PhoneError if one of the ``declared`` volumes of an image that could not be looked up
    lacks a mount."""
    if uncovered := _uncovered(spec, declared):
        entries = " and ".join(f"`- {path}`" for path in uncovered)
        raise PhoneError(
            f"{spec['Name']}: its image keeps data in {', '.join(uncovered)}, which each restart "
            "deletes: cloudlet could not look the image up, so it has mounted no volume there. "
            f"Add {entries} to the service's volumes; `{hint('up')}` then moves the data into a "
            "named one. If the data may be lost, mount a tmpfs there"
        )


def _uncovered(spec: ServiceSpec, declared: Iterable[str]) -> list[str]:
    """A mount of a parent folder does not count, because Docker still creates an anonymous
    volume."""
    covered = {posixpath.normpath(mount["Target"]) for mount in mounts_of(spec)}
    return sorted({*map(posixpath.normpath, declared)} - covered)


def declared_by(manager: Engine, service: str) -> list[str]:
    """Returns the image's ``VOLUME`` paths from a running container; empty if none is reachable."""
    with suppress(PhoneError):
        filters = {"service": [service], "desired-state": ["running"]}
        for task in manager.get("/tasks", filters=filters):
            if task["Status"]["State"] != "running" or "NodeID" not in task:
                continue
            if host := host_of(name_of(inspect_node(manager, task["NodeID"]))):
                container = container_id(task)
                with engine(host) as phone:
                    config: dict[str, Any] = phone.get(f"/containers/{container}/json")["Config"]
                return list(config.get("Volumes") or ())
    return []
