"""Stops services in order: one that goes, or all of a lab at once."""

from __future__ import annotations

from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from components.compose.units import SECOND
from components.dynamic import echo, echo_once
from components.remote.engine_api import REQUEST_SECONDS, Engine, engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import nodes_by_id, update_spec, wait_until

from .convergence import ALIVE
from .docker_spec import Spec
from .sending import replicas_of

# No phone meets this constraint. It stops a global service, which has no number of replicas.
NOWHERE = "node.id == drained-by-cloudlet"
# Docker's own, for a service whose file sets none.
GRACE_SECONDS = 10.0
PARALLEL = 64
TASK_LABEL = "com.docker.swarm.task.id"


def _without_tasks(spec: Spec) -> None:
    if "Replicated" in spec["Mode"]:
        spec["Mode"]["Replicated"]["Replicas"] = 0
    elif "Global" in spec["Mode"]:
        placement = spec["TaskTemplate"].setdefault("Placement", {})
        placement["Constraints"] = [NOWHERE]


def _without_networks(spec: Spec) -> None:
    spec["TaskTemplate"].pop("Networks", None)


def drain(manager: Engine, service: str, grace_seconds: float) -> None:
    """Stops all tasks, gives them the time that the file allows, and waits until they are gone.

    After that, the service is in no network, because Pulumi deletes both at the same time, and
    Swarm deletes no network in use.
    """

    def gone() -> bool:
        nodes = nodes_by_id(manager)
        # The managers report tasks on a dead phone as running, as long as it is down.
        down = {key for key, node in nodes.items() if node["Status"]["State"] == "down"}
        tasks = manager.get("/tasks", filters={"service": [service]})
        return not (
            any(
                task["Status"]["State"] in ALIVE and task.get("NodeID") not in down
                for task in tasks
            )
            or manager.get("/containers/json", all=True, filters=containers)
        )

    # When the docker provider deletes the service, it waits until this manager has no container of
    # it. So wait for that here. For a global service, stopped containers stay and do not count.
    found = manager.get(f"/services/{service}")
    containers = {"label": [f"com.docker.swarm.service.id={found['ID']}"]}
    if replicas_of(found) < 0:
        containers["status"] = ["running"]
    update_spec(manager, f"/services/{service}", _without_tasks)
    if not wait_until(gone, grace_seconds + 60, every=0.5):
        name = found["Spec"]["Name"]
        echo(
            f"{name}: some tasks still run on phones that do not answer; they stop when those "
            "phones are back"
        )
    update_spec(manager, f"/services/{service}", _without_networks)


def stop_all(manager: Engine, hosts: Sequence[Host]) -> None:
    """Stops the tasks of all services at once, each with the time that its file allows.

    Swarm itself would take four seconds longer, in which the other phones forget the names of the
    tasks. Here nobody needs them any more.
    """
    for service in manager.get("/services"):
        update_spec(manager, f"/services/{service['ID']}", _without_tasks)
    grace = {task["ID"]: _grace_seconds(task) for task in manager.get("/tasks")}
    with ThreadPoolExecutor(PARALLEL) as pool:
        running = list(pool.map(_containers, hosts))
        stopped = [
            pool.submit(_stop, host, container, grace.get(task, GRACE_SECONDS))
            for host, containers in zip(hosts, running, strict=True)
            for task, container in containers.items()
        ]
        for each in stopped:
            each.result()


def _grace_seconds(task: dict[str, Any]) -> float:
    container: dict[str, Any] = task["Spec"].get("ContainerSpec") or {}
    return container.get("StopGracePeriod", GRACE_SECONDS * SECOND) / SECOND


def _containers(host: Host) -> dict[str, str]:
    """The running tasks' containers on this phone, by the tasks' ids."""
    try:
        with engine(host) as phone:
            found = phone.get("/containers/json", filters={"label": [TASK_LABEL]})
            return {each["Labels"][TASK_LABEL]: each["Id"] for each in found}
    except PhoneError as error:
        echo_once(str(error))
        return {}


def _stop(host: Host, container: str, grace_seconds: float) -> None:
    try:
        with engine(host, REQUEST_SECONDS + grace_seconds) as phone:
            phone.post(f"/containers/{container}/stop", t=int(grace_seconds))
    except PhoneError as error:
        echo(str(error))
