"""Repeats the stop of a service if Swarm has missed one of its tasks.

Swarm compares a service's tasks with its spec only once for each update. If a task changes its
state at that moment, as those of a failing service often do, Swarm keeps and restarts that replica:
https://github.com/moby/swarmkit/blob/master/manager/orchestrator/replicated/services.go
(``setTasksDesiredState`` only logs the conflict).
"""

from collections.abc import Callable

from components.base.polling import Deadline, poll
from components.remote.engine_api import Engine
from components.remote.swarm_api import down_node_ids, update_spec
from components.remote.swarm_objects import ServiceSpec

from . import jobs
from .readiness.task_records import is_wanted

# Enough for Swarm to act on a change of a service.
SETTLE_SECONDS = 5.0
_TIMEOUT_SECONDS = 30.0


def repeat(manager: Engine, service: str, is_cancelled: Callable[[], bool] = lambda: False) -> None:
    """Waits until Swarm wants to run no task of a service whose spec was just stopped, and sends
    that spec again if necessary. Does not wait for the tasks to end, and does not fail if they
    stay, so a caller that depends on their end must check it."""
    since_update = Deadline(SETTLE_SECONDS)
    for _ in poll(_TIMEOUT_SECONDS):
        if not _wants_task(manager, service) or is_cancelled():
            return
        if since_update.expired:
            update_spec(manager, f"/services/{service}", _withdraw_late_run, even_unchanged=True)
            since_update.restart()


def _withdraw_late_run(spec: ServiceSpec) -> None:
    # The leader may have scaled a scheduled job up again just after its stop. The spec of a job
    # that its owner has stopped has no schedule.
    if "Replicated" in spec["Mode"] and jobs.is_held(spec):
        jobs.hold(spec)


def _wants_task(manager: Engine, service: str) -> bool:
    tasks = manager.get("/tasks", filters={"service": [service]})
    nodes = {task.get("NodeID") for task in tasks if is_wanted(task)}
    return bool(nodes and nodes - down_node_ids(manager.get("/nodes")))
