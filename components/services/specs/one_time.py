"""Keeps one-time services, such as migrations, from running again after they exit."""

import json
from collections.abc import Sequence
from datetime import datetime

from components.remote.engine_api import Engine, engine
from components.remote.host_cache import host_of_node
from components.remote.ssh import PhoneError
from components.remote.swarm_api import update_spec
from components.remote.swarm_objects import ServiceObject, ServiceSpec, TaskObject
from components.services import jobs, missed_stops
from components.services.readiness.convergence import ENDED_LABEL, is_kept_ended
from components.services.readiness.task_records import (
    is_completed,
    is_given_up,
    last_of_replicas,
    same_spec,
)


def has_ended_well(manager: Engine, task: str, node: str) -> bool:
    """Returns whether the task exited with 0 without being killed. Only the Docker events of its
    phone tell this from a server that exits with 0 when it is stopped."""
    filters = {"event": ["die", "kill"], "label": [f"com.docker.swarm.task.id={task}"]}
    host = host_of_node(manager, node)
    if host is None:
        return False
    try:
        with engine(host) as client:
            now = datetime.fromisoformat(client.get("/info")["SystemTime"]).timestamp()
            query = {"since": "1", "until": f"{now:.6f}", "filters": filters}
            events = client.request("GET", "/events", query).splitlines()
    except PhoneError:
        return False
    return [json.loads(event)["Actor"]["Attributes"].get("exitCode") for event in events] == ["0"]


def keep_ended(manager: Engine, name: str) -> None:
    """Scales a completed service to 0, so that Swarm does not run it again. Changing its restart
    policy instead would start a new task."""
    update_spec(manager, f"/services/{name}", mark_ended)
    missed_stops.repeat(manager, name)


def mark_ended(spec: ServiceSpec) -> None:
    """Changes the spec of a completed service so that Swarm starts no task."""
    spec["Mode"] = {"Replicated": {"Replicas": 0}}
    spec["Labels"][ENDED_LABEL] = "yes"


def has_completed(spec: ServiceSpec, tasks: Sequence[TaskObject]) -> bool:
    """Returns whether each replica has exited with 0 under this spec, and does not start again."""
    if "Replicated" not in spec["Mode"] or jobs.schedule_of(spec):
        return False
    last = last_of_replicas(spec, tasks)
    return 0 < len(last) == spec["Mode"]["Replicated"].get("Replicas", 1) and all(
        is_completed(task, job=False) and same_spec(task["Spec"], spec["TaskTemplate"])
        for task in last
    )


def is_one_time(manager: Engine, service: ServiceObject) -> bool:
    """Returns whether the service is a one-time task that has completed or failed. It is then not
    rolled back: its old version would rerun on data that the new one may have changed."""
    policy = service["Spec"]["TaskTemplate"].get("RestartPolicy") or {}
    if policy.get("Condition", "any") == "any":
        return is_kept_ended(service)
    tasks = last_of_replicas(
        service["Spec"], manager.get("/tasks", filters={"service": [service["Spec"]["Name"]]})
    )
    return any(is_completed(task, job=False) or is_given_up(task) for task in tasks)
