"""Finds the tasks that Swarm has stopped as unhealthy, but reports as complete.

Swarm's executor reports a failed health check only if the container then exits with an error, and
many servers exit with 0 on their stop signal. The task's phone has the check's results for as long
as it keeps the stopped container. See ``Wait`` in
https://github.com/moby/moby/blob/master/daemon/cluster/executor/container/controller.go
"""

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import chain
from typing import Any

from components.compose.model import ENDLESS
from components.remote.engine_api import Engine, EngineError, engine
from components.remote.parallel import gather
from components.remote.ssh import Host
from components.remote.swarm_objects import TaskObject
from components.run import shared

from .check_times import CHECK_RETRIES
from .task_records import COMPLETED, as_unhealthy_exit, container_id


class _Answers(dict[str, bool]):
    """Whether each task was unhealthy, by its id. A rollout polls the same tasks many times, and
    must not wait for a silent phone each time, so no task is asked about twice."""


def is_suspect(task: TaskObject) -> bool:
    """Returns whether the task has completed, and may have a health check that can stop it. A check
    in the image is not part of the task's spec."""
    if task["Status"]["State"] != COMPLETED or not container_id(task):
        return False
    check = task["Spec"].get("ContainerSpec", {}).get("Healthcheck") or {}
    is_disabled = (check.get("Test") or [])[:1] == ["NONE"]
    return not is_disabled and check.get("Retries") != ENDLESS


def mark(
    tasks: Sequence[TaskObject], hosts: Mapping[str, Host], seconds: float
) -> list[TaskObject]:
    """Asks the phones, and returns the tasks with the state "failed" for each one that was stopped
    as unhealthy. ``hosts`` are the phones to ask, by node id. A task stays as Swarm reports it if
    its phone does not answer within ``seconds``."""
    answers = shared(_Answers)
    by_node: dict[str, list[TaskObject]] = {}
    for task in filter(is_suspect, tasks):
        node = task.get("NodeID", "")
        if task["ID"] not in answers and node in hosts:
            by_node.setdefault(node, []).append(task)
    jobs = {
        node: partial(_ask, hosts[node], suspects, answers) for node, suspects in by_node.items()
    }
    gather(jobs, seconds)
    for task in chain(*by_node.values()):
        answers.setdefault(task["ID"], False)
    return [as_unhealthy_exit(task) if answers.get(task["ID"]) else task for task in tasks]


def _ask(host: Host, tasks: Sequence[TaskObject], answers: _Answers) -> None:
    with engine(host) as phone:
        for task in tasks:
            answers[task["ID"]] = _was_unhealthy(phone, container_id(task))


def _was_unhealthy(phone: Engine, container: str) -> bool:
    try:
        details = phone.get(f"/containers/{container}/json")
    except EngineError as error:
        if error.status == 404:
            return False
        raise
    health: Mapping[str, Any] = details["State"].get("Health") or {}
    check: Mapping[str, Any] = details["Config"].get("Healthcheck") or {}
    # The health status cannot tell: Docker calls each stopped container unhealthy.
    return health.get("FailingStreak", 0) >= (check.get("Retries") or CHECK_RETRIES)
