"""Reads the deployed services and their images, without Pulumi."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass

from components.compose import StackSpec
from components.compose.folders.data_folders import RELEASE_LABEL
from components.compose.identifiers import NAMESPACE_LABEL, ROLLED_BACK_LABEL
from components.images.versions.image_lock import Lock, find
from components.images.versions.update_record import Versions
from components.remote.engine_api import Engine
from components.services.holds import Hold
from components.services.readiness.convergence import assess
from components.services.readiness.health_checks import checked_tasks
from components.services.readiness.task_records import tasks_by_service
from components.storage.downgrades import downgrade_inputs
from components.storage.volumes import in_swarm


@dataclass(frozen=True, kw_only=True)
class RunningService:
    """A deployed service. ``image`` has a digest, unless it was loaded by hand. ``volumes`` are
    the written ones that have a primary phone. ``revision`` grows with each change of the service.
    ``is_stopped`` and ``is_rolled_back`` say what an update has done to it."""

    stack: str
    image: str
    revision: int = 0
    is_serving: bool = False
    is_stopped: bool = False
    is_rolled_back: bool = False
    volumes: Collection[str] = ()


def read(manager: Engine) -> dict[str, RunningService]:
    """Returns the services of all stacks, by name."""
    homes, all_tasks = in_swarm.homes(manager), tasks_by_service(checked_tasks(manager))
    running: dict[str, RunningService] = {}
    for service in manager.get("/services", status=True):
        spec = service["Spec"]
        labels: dict[str, str] = spec.get("Labels") or {}
        if NAMESPACE_LABEL not in labels:
            continue
        container = spec["TaskTemplate"]["ContainerSpec"]
        progress = assess(service, all_tasks[service["ID"]])
        running[spec["Name"]] = RunningService(
            stack=labels[NAMESPACE_LABEL],
            image=container["Image"],
            revision=service["Version"]["Index"],
            is_serving=progress.running > 0 and not progress.ended and not progress.job,
            is_stopped=Hold.UPDATE in labels,
            is_rolled_back=ROLLED_BACK_LABEL in labels,
            volumes=sorted(downgrade_inputs.written_volumes(spec).keys() & homes.keys()),
        )
    return running


def are_deployed(
    spec: StackSpec, lock: Lock, rolled_out: Versions, running: Mapping[str, RunningService]
) -> bool:
    """Returns whether each service of the stack is started, and has its lock file version both in
    Pulumi's state and in the swarm. Does no I/O."""
    for key, service in spec.services.items():
        # Only `up` knows such a filler's name, which depends on the files that it keeps.
        if RELEASE_LABEL in service.labels:
            continue
        name, locked = f"{spec.name}_{key}", None if service.build else find(lock, service.image)
        if name not in running or running[name].is_stopped or running[name].is_rolled_back:
            return False
        digests = {running[name].image.partition("@")[2]}
        digests.add(rolled_out[name].digest if name in rolled_out else "")
        if locked and digests != {locked.digest}:
            return False
    return True
