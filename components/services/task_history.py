"""Makes Swarm drop the old tasks of a service that has no replicas.

Scaling down removes only the newest task of a replica. The older ones and their containers go at
the service's next update. If Swarm would not restart them, each update removes only one:
https://github.com/moby/swarmkit/blob/master/manager/orchestrator/restart/restart.go
(``UpdatableTasksInSlot``).
"""

from collections.abc import Sequence

from components.base.polling import poll
from components.remote.engine_api import Engine
from components.remote.swarm_api import update_spec
from components.remote.swarm_objects import ServiceSpec, TaskObject

from . import jobs
from .readiness.task_records import COMPLETED, FAILED

_CLEAR_TIMEOUT_SECONDS = 30.0
# A task that was replaced before it got a phone stays new or pending.
_WITHOUT_PROCESS = ("new", "pending", COMPLETED, "shutdown", "orphaned", *FAILED)


def is_left_over(tasks: Sequence[TaskObject]) -> bool:
    """Returns whether only old tasks remain, which Swarm does not remove by itself."""
    return bool(tasks) and all(map(_is_old, tasks))


def drop(manager: Engine, service: str) -> None:
    """Makes Swarm remove some or all old tasks of a service without replicas."""
    update_spec(manager, f"/services/{service}", lambda _spec: None, even_unchanged=True)


def clear_before_start(manager: Engine, stopped: ServiceSpec) -> bool:
    """Removes the old tasks that could keep a stopped service from starting. Returns whether
    it has updated the service for that.

    An old task that Swarm would not restart counts as its replica. If it has the spec with which
    the service starts, as after a rollback, Swarm starts no task.
    """
    if not _may_be_blocked(stopped):
        return False
    has_updated = False
    for _ in poll(_CLEAR_TIMEOUT_SECONDS, every=0.5):
        tasks = manager.get("/tasks", filters={"service": [stopped["Name"]]})
        if not any(map(_is_old, tasks)):
            break
        drop(manager, stopped["Name"])
        has_updated = True
    return has_updated


def _is_old(task: TaskObject) -> bool:
    return task["DesiredState"] == "shutdown" and task["Status"]["State"] in _WITHOUT_PROCESS


def _may_be_blocked(spec: ServiceSpec) -> bool:
    # Each run of a scheduled job has a spec of its own.
    if spec["Mode"].get("Replicated") != {"Replicas": 0} or jobs.schedule_of(spec):
        return False
    policy = spec["TaskTemplate"].get("RestartPolicy") or {}
    return policy.get("Condition", "any") != "any" or bool(policy.get("MaxAttempts"))
