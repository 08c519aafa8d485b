"""Reads, stops and starts the services of one stack without Pulumi, and pulls their images."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from cloudlet.operations.errors import OperationError, RegistryOutageError
from cloudlet.operations.labs import DeployedLab
from components.compose import StackSpec
from components.compose.data_folders import RELEASE_LABEL
from components.compose.identifiers import NAMESPACE_LABEL
from components.images import image_cleanup, pull_errors, registry, registry_login
from components.images.image_lock import Lock, Locked, find
from components.images.update_record import Versions
from components.remote.engine_api import Engine, EngineError, engine
from components.remote.swarm_api import inspect_service, name_of, nodes_by_id, update_spec
from components.services import holds, job_runs, stopping, task_history, updating
from components.services.convergence import assess, is_done, is_kept_ended
from components.services.health_checks import checked_tasks
from components.services.holds import Hold
from components.services.task_records import last_of_each, tasks_by_service
from components.services.verdict import PULL_TIMEOUT_SECONDS
from components.volumes import in_swarm


@dataclass(frozen=True, kw_only=True)
class RunningService:
    """A deployed service. ``image`` has a digest, unless it was loaded by hand. ``phones`` are the
    ready phones with its tasks or volumes. ``is_stopped`` is set if an update has stopped it."""

    stack: str
    image: str
    has_ended: bool = False
    is_serving: bool = False
    is_stopped: bool = False
    phones: Collection[str] = ()


def read(manager: Engine) -> dict[str, RunningService]:
    """Returns the services of all stacks, by name."""
    nodes, homes = _ready_nodes(manager), in_swarm.homes(manager)
    all_tasks = tasks_by_service(checked_tasks(manager))
    running: dict[str, RunningService] = {}
    for service in manager.get("/services", status=True):
        spec = service["Spec"]
        labels: dict[str, str] = spec.get("Labels") or {}
        if NAMESPACE_LABEL not in labels:
            continue
        container = spec["TaskTemplate"]["ContainerSpec"]
        tasks = all_tasks[service["ID"]]
        progress = assess(service, tasks)
        phones = {nodes.get(task.get("NodeID", "")) for task in last_of_each(tasks)}
        for mount in container.get("Mounts") or ():
            phones.update(homes.get(mount.get("Source", ""), ()))
        has_ended = is_done(
            ended=progress.ended, wanted=progress.wanted, is_kept=is_kept_ended(service)
        )
        running[spec["Name"]] = RunningService(
            stack=labels[NAMESPACE_LABEL],
            image=container["Image"],
            has_ended=has_ended,
            is_stopped=Hold.UPDATE in labels,
            is_serving=progress.running > 0 and not progress.ended and not progress.job,
            phones=sorted(phone for phone in nodes.values() if phone in phones),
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
        if name not in running or running[name].is_stopped:
            return False
        digests = {running[name].image.partition("@")[2]}
        digests.add(rolled_out[name].digest if name in rolled_out else "")
        if locked and digests != {locked.digest}:
            return False
    return True


def stop(manager: Engine, stack: str, changing: Collection[str]) -> None:
    """Stops the stack's services, and waits until none has a task on a reachable phone.

    Skips completed services, which would run again when resumed, unless their image is changing.
    """
    running = {name: service for name, service in read(manager).items() if service.stack == stack}
    names = [name for name, service in running.items() if not service.has_ended or name in changing]
    for name in names:
        change = partial(holds.begin, hold=Hold.UPDATE, has_ended=running[name].has_ended)
        job_runs.stop(manager, name, change)
    for name in names:
        stopping.await_no_tasks(manager, inspect_service(manager, name)["Spec"])


def resume(manager: Engine, stack: str, versions: Versions) -> None:
    """Sets the image versions of the stack's services, and starts those stopped by :func:`stop`."""
    for name in (name for name, service in read(manager).items() if service.stack == stack):
        image = versions[name].reference() if name in versions else ""
        task_history.clear_before_start(manager, inspect_service(manager, name)["Spec"])
        update_spec(manager, f"/services/{name}", partial(updating.resume, image=image))


def pull(
    lab: DeployedLab, stack: str, version: Locked, phone: str, echo: Callable[[str], None]
) -> bool:
    """Pulls the image on the phone. Returns whether the image has a health check.

    Raises:
        OperationError: the phone cannot pull it.
    """
    host, reference = lab.hosts[phone], version.reference()
    with engine(host, PULL_TIMEOUT_SECONDS) as client:
        try:
            image = client.get(f"/images/{reference}/json")
        except EngineError:
            echo(f"{phone} pulls {version.image}")
            # Otherwise the image cleanup would treat the image as the user's, and never delete it.
            image_cleanup.run(host, "claim", stack, version.digest)
            if reason := registry.pull(client, reference, "", _login(version.image, lab)):
                advice = pull_errors.advice(reason)
                kind = RegistryOutageError if advice else OperationError
                raise kind(
                    f"{phone} cannot pull {reference} ({reason}). {advice or 'Nothing was changed'}"
                ) from None
            image = client.get(f"/images/{reference}/json")
    settings: Mapping[str, Any] = image.get("Config") or {}
    check: Mapping[str, Any] = settings.get("Healthcheck") or {}
    return check.get("Test", ["NONE"])[:1] not in ([], ["NONE"])


def _login(image: str, lab: DeployedLab) -> str:
    login = registry_login.login_for(image, lab.configured.logins)
    return registry_login.header(registry_login.host_of(image), *login) if login else ""


def _ready_nodes(manager: Engine) -> dict[str, str]:
    nodes = nodes_by_id(manager).items()
    return {key: name_of(node) for key, node in nodes if node["Status"]["State"] == "ready"}
