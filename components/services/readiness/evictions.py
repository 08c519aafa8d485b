"""Tells why Swarm has evicted a global service's task: a constraint, or no room. Does no I/O."""

from collections.abc import Sequence

from components.remote.swarm_objects import ServiceSpec, TaskObject

from .task_records import UNASSIGNED, is_given_up, last_of_each, with_current_spec

# Swarm rejects a task with this error, for example after its node is demoted.
_NO_LONGER_FITS = "no longer meets constraints"
# Part of the scheduler's error if no phone has the memory or the CPUs that a task reserves.
NO_ROOM = "insufficient resources"


def without_evictions(tasks: Sequence[TaskObject]) -> list[TaskObject]:
    """Omits a global service's tasks on nodes that no longer meet its constraints. Nothing replaces
    the last task there, so Swarm lists it forever, with the failed ones before it."""
    unfit_nodes = {task.get("NodeID") for task in last_of_each(tasks) if _is_evicted(task)}
    on_fitting_nodes = [task for task in tasks if task.get("NodeID") not in unfit_nodes]
    return [task for task in on_fitting_nodes if not _is_evicted(task)]


def crowded_out(spec: ServiceSpec, tasks: Sequence[TaskObject]) -> list[TaskObject]:
    """Returns a global service's newest task on each node that lacks room for its reservations.

    Swarm evicts such a task as if it did not meet a constraint, but then tries another one. See
    ``rejectNoncompliantTasks``:
    https://github.com/moby/swarmkit/tree/master/manager/orchestrator/constraintenforcer
    """
    resources = spec["TaskTemplate"].get("Resources") or {}
    if "Global" not in spec["Mode"] or not resources.get("Reservations"):
        return []
    nodes = {task.get("NodeID") for task in with_current_spec(spec, tasks) if _is_evicted(task)}
    return [
        task
        for task in with_current_spec(spec, last_of_each(tasks))
        if task.get("NodeID") in nodes and _lacks_room(task)
    ]


def _lacks_room(task: TaskObject) -> bool:
    """Judges the newest task on a node that has evicted it, or an earlier one."""
    status = task["Status"]
    if task["DesiredState"] not in ("ready", "running"):
        # A task that has run has had its room.
        has_run = bool(status.get("ContainerStatus", {}).get("ContainerID"))
        return _is_evicted(task) and is_given_up(task) and not has_run
    is_other_reason = bool(status.get("Err")) and NO_ROOM not in status.get("Err", "")
    return _is_evicted(task) or (status["State"] in UNASSIGNED and not is_other_reason)


def no_room(crowded: Sequence[TaskObject]) -> str:
    """Returns the words that the scheduler has for a replica without room."""
    nodes = f"{len(crowded)} node{'' if len(crowded) == 1 else 's'}"
    return f"no suitable node ({NO_ROOM} on {nodes})" if crowded else ""


def _is_evicted(task: TaskObject) -> bool:
    return _NO_LONGER_FITS in task["Status"].get("Err", "")
