"""Stops services gracefully: one that is being removed, or all services of a lab."""

from collections.abc import Callable, Generator, Mapping, Sequence
from contextlib import contextmanager

from components.base.polling import Deadline, wait_past_stall
from components.compose.identifiers import NOWHERE
from components.compose.units import SECOND
from components.dynamic import echo, echo_once
from components.remote.engine_api import (
    REQUEST_TIMEOUT_SECONDS,
    Engine,
    EngineError,
    NoLeaderError,
    engine,
)
from components.remote.host_cache import host_of_node
from components.remote.parallel import map_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import down_node_ids, inspect_service, nodes_by_id, update_spec
from components.remote.swarm_objects import ServiceObject, ServiceSpec, TaskObject, TaskSpec

from . import holds, job_runs, jobs, missed_stops, task_history
from .readiness.convergence import ALIVE
from .specs.docker_spec import set_constraints

# Docker's default stop_grace_period.
GRACE_SECONDS = 10.0
TASK_LABEL = "com.docker.swarm.task.id"


def _without_tasks(spec: ServiceSpec) -> None:
    if jobs.schedule_of(spec):
        jobs.hold(spec)
    elif "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"]["Replicas"] = 0
    else:
        set_constraints(spec, [NOWHERE])


def _without_objects(spec: ServiceSpec) -> None:
    # The end of a handover would start the service without them.
    for label in (holds.HANDOVER_RECORD, holds.Hold.HANDOVER):
        spec.get("Labels", {}).pop(label, None)
    task = spec["TaskTemplate"]
    task.pop("Networks", None)
    if container := task.get("ContainerSpec"):
        container.pop("Secrets", None)
        container.pop("Configs", None)


@contextmanager
def ignoring_missing_service() -> Generator[None]:
    """Lets a removal continue if the service no longer exists, or no manager is available."""
    try:
        yield
    except PhoneError as error:
        if not isinstance(error, EngineError) or isinstance(error, NoLeaderError):
            echo_once(str(error))
        elif error.status != 404:
            raise


def drain(manager: Engine, service: str) -> None:
    """Stops the tasks of a service that will be deleted, and takes its networks, secrets and
    configs from it.

    Pulumi may delete a network before the service, and Swarm refuses to delete one that is in use.
    """
    _stop_tasks(manager, service)
    update_spec(manager, f"/services/{service}", _without_objects)


def remove(manager: Engine, service: str) -> None:
    """Stops the tasks of a service or job, and deletes it."""
    _stop_tasks(manager, service)
    manager.delete(f"/services/{service}")


def _stop_tasks(manager: Engine, service: str) -> None:
    """Stops the service's tasks, and waits until Swarm's task list is stable.

    The leader's dockerd crashes if Swarm drops a task from this list while it deletes the service.
    See ``SetServiceTasksRemove``, which does not expect a missing task:
    https://github.com/moby/swarmkit/blob/master/manager/orchestrator/service.go
    """
    inspected = inspect_service(manager, service)
    spec = inspected["Spec"]
    shutdown = _TaskShutdown(manager, service, inspected)
    job_runs.stop(manager, service, _without_tasks)
    missed_stops.repeat(manager, service)
    if not wait_past_stall(shutdown.advance, grace_seconds(spec["TaskTemplate"]) + 60, every=0.5):
        echo(
            f"{spec['Name']}: some tasks still run on phones that do not answer; they "
            "stop when those phones are back"
        )


class _TaskShutdown:
    """Follows the tasks of a stopped service, and prompts Swarm where it does not act by itself."""

    def __init__(self, manager: Engine, service: str, inspected: ServiceObject) -> None:
        self._manager, self._service = manager, service
        self._service_id = inspected["ID"]
        self._is_replicated = "Replicated" in inspected["Spec"]["Mode"]
        self._task_ids: set[str] = set()
        self._since_change = Deadline(missed_stops.SETTLE_SECONDS)

    def advance(self) -> bool:
        """Reads the tasks once, and acts on them. Returns whether the service may be deleted."""
        tasks = self._reachable_tasks()
        task_ids = {task["ID"] for task in tasks}
        has_changed = task_ids != self._task_ids
        if has_changed:
            self._task_ids = task_ids
            self._since_change.restart()

        if self._is_replicated and task_history.is_left_over(tasks):
            task_history.drop(self._manager, self._service)
            return False
        return self._is_stable(tasks, has_changed=has_changed) and not self._has_containers()

    def _reachable_tasks(self) -> list[TaskObject]:
        nodes = nodes_by_id(self._manager)
        # The managers report tasks on a dead phone as running, as long as it is down.
        down = down_node_ids(nodes.values())
        tasks = self._manager.get("/tasks", filters={"service": [self._service]})
        return [task for task in tasks if task.get("NodeID") not in down]

    def _is_stable(self, tasks: Sequence[TaskObject], *, has_changed: bool) -> bool:
        if tasks and has_changed:
            # Swarm trims a service's history a quarter of a second after it made a task.
            return False
        if any(task["Status"]["State"] in ALIVE for task in tasks):
            return False
        if any(task["DesiredState"] == "remove" for task in tasks):
            # Swarm may forget to drop a task: https://github.com/moby/swarmkit/issues/2555
            return self._since_change.expired
        return True

    def _has_containers(self) -> bool:
        """Returns whether this manager has a container of the service. The docker provider would
        wait for that container when it deletes the service."""
        filters = {"label": [f"com.docker.swarm.service.id={self._service_id}"]}
        if not self._is_replicated:
            # The stopped containers of a global service or a job stay.
            filters["status"] = ["running"]
        return bool(self._manager.get("/containers/json", all=True, filters=filters))


def has_tasks(manager: Engine, service: str) -> bool:
    """Returns whether a task of the service has not ended on a reachable phone."""
    up = {key for key, node in nodes_by_id(manager).items() if node["Status"]["State"] != "down"}
    tasks = manager.get("/tasks", filters={"service": [service]})
    return any(task["Status"]["State"] in ALIVE and task.get("NodeID") in up for task in tasks)


def await_no_tasks(
    manager: Engine, spec: ServiceSpec, is_cancelled: Callable[[], bool] = lambda: False
) -> None:
    """Waits until a stopped service has no task on a reachable phone, or until the stop
    ``is_cancelled``. Raises PhoneError."""
    name = spec["Name"]
    missed_stops.repeat(manager, name, is_cancelled)
    seconds = grace_seconds(spec["TaskTemplate"]) + 60
    if not wait_past_stall(
        lambda: not has_tasks(manager, name) or is_cancelled(), seconds, every=0.5
    ):
        raise PhoneError(f"{spec['Name']}: a task did not stop within {seconds:.0f} s; try again")


def await_no_containers(manager: Engine, spec: ServiceSpec, tasks: Sequence[TaskObject]) -> None:
    """Waits until the containers of a stopped service's former ``tasks`` have ended, on each phone
    that answers. Raises PhoneError.

    Any further update of the service, even Swarm's own for a dropped port, deletes the tasks that
    are still stopping from Swarm's list:
    https://github.com/moby/swarmkit/blob/master/manager/orchestrator/replicated/services.go
    (``deadSlots``).
    """
    down = down_node_ids(nodes_by_id(manager).values())
    alive = [task for task in tasks if task["Status"]["State"] in ALIVE]
    nodes = {task.get("NodeID", "") for task in alive} - down
    hosts = [host for node in nodes if (host := host_of_node(manager, node))]
    task_ids = {task["ID"] for task in alive}

    def have_ended() -> bool:
        return not any(task_ids & running.keys() for running in map_all(_containers, hosts))

    seconds = grace_seconds(spec["TaskTemplate"]) + 60
    if not wait_past_stall(have_ended, seconds, every=0.25):
        raise PhoneError(f"{spec['Name']}: a task did not stop within {seconds:.0f} s; try again")


def stop_all(manager: Engine, hosts: Sequence[Host]) -> None:
    """Stops the containers of all services in parallel, each with its ``stop_grace_period``.

    Swarm itself would first wait four seconds for the other nodes to drop the tasks' DNS names.
    """
    services = [service["ID"] for service in manager.get("/services")]
    for service in services:
        update_spec(manager, f"/services/{service}", _without_tasks)
    for service in services:
        missed_stops.repeat(manager, service)
    grace = {task["ID"]: grace_seconds(task["Spec"]) for task in manager.get("/tasks")}
    stop_containers(hosts, grace)


def stop_containers(hosts: Sequence[Host], grace: Mapping[str, float]) -> None:
    """Stops all task containers on these phones. ``grace`` has the stop timeouts by task id."""
    running = [
        (host, container, grace.get(task, GRACE_SECONDS))
        for host, containers in zip(hosts, map_all(_containers, hosts), strict=True)
        for task, container in containers.items()
    ]
    map_all(lambda arguments: _stop(*arguments), running)


def grace_seconds(task_spec: TaskSpec) -> float:
    """Returns a task's ``stop_grace_period``."""
    container = task_spec.get("ContainerSpec") or {}
    return container.get("StopGracePeriod", GRACE_SECONDS * SECOND) / SECOND


def _containers(host: Host) -> dict[str, str]:
    """Returns the ids of this phone's running task containers, by task id."""
    try:
        with engine(host) as phone:
            containers = phone.get("/containers/json", filters={"label": [TASK_LABEL]})
            return {container["Labels"][TASK_LABEL]: container["Id"] for container in containers}
    except PhoneError as error:
        echo_once(str(error))
        return {}


def _stop(host: Host, container: str, seconds: float) -> None:
    try:
        with engine(host, REQUEST_TIMEOUT_SECONDS + seconds) as phone:
            phone.post(f"/containers/{container}/stop", t=int(seconds))
    except PhoneError as error:
        echo(str(error))
