"""Interprets the task objects that ``GET /tasks`` returns. Does no I/O."""

from collections import defaultdict
from collections.abc import Container, Iterable, Sequence

from components.compose.units import SECOND
from components.remote.swarm_objects import (
    JobStatus,
    PlacementSpec,
    RestartSpec,
    ServiceObject,
    ServiceSpec,
    TaskObject,
    TaskSpec,
)

# Swarm's states for a failed task, and for one that exited with 0.
FAILED = ("failed", "rejected")
COMPLETED = "complete"
# States of a global service's task that has not reached its phone yet.
UNASSIGNED = ("new", "pending")
# Part of the error of a task that Swarm stopped because of its health check.
UNHEALTHY = "unhealthy container"
UNHEALTHY_EXIT = f"{UNHEALTHY}, which exited with 0 when Swarm stopped it"
# A task that was told to stop ends with this error if a second one removes their network from the
# phone at the same time: https://github.com/moby/moby/issues/35466
_NETWORK_REMOVAL = "error while removing network"


def tasks_by_service(tasks: Iterable[TaskObject]) -> dict[str, list[TaskObject]]:
    """Groups tasks by service id. The result has an empty list for any other id."""
    grouped: dict[str, list[TaskObject]] = defaultdict(list)
    for task in tasks:
        grouped[task.get("ServiceID", "")].append(task)
    return grouped


def is_wanted(task: TaskObject) -> bool:
    """Returns whether Swarm wants the task to run, now or after its restart delay."""
    return task["DesiredState"] in ("ready", "running")


def is_serving(task: TaskObject) -> bool:
    """Returns whether the task is running and Swarm is not shutting it down."""
    return task["Status"]["State"] == task["DesiredState"] == "running"


def has_ended(task: TaskObject) -> bool:
    """Returns whether the task has exited or was stopped, and so is part of Swarm's history."""
    return not is_wanted(task) and task["Status"]["State"] in (COMPLETED, "shutdown", *FAILED)


def has_failed(task: TaskObject) -> bool:
    """Returns whether the task has failed, other than in Docker's cleanup after it was stopped."""
    status = task["Status"]
    return status["State"] in FAILED and _NETWORK_REMOVAL not in status.get("Err", "")


def unrecovered(tasks: Iterable[TaskObject], failed: Container[str]) -> list[TaskObject]:
    """Returns the tasks with an id in ``failed`` whose replica has not run since."""
    have_run = [
        task for task in tasks if is_serving(task) or has_ended(task) or task["ID"] in failed
    ]
    return [task for task in last_of_each(have_run) if task["ID"] in failed]


def iteration(holder: JobStatus | TaskObject | None) -> int:
    """Returns the ``JobIteration`` index of a job's status or of one of its tasks."""
    version = holder.get("JobIteration") if holder else None
    return version.get("Index", 0) if version else 0


def with_current_spec(spec: ServiceSpec, tasks: Sequence[TaskObject]) -> list[TaskObject]:
    """Returns the tasks that were made from the service's present spec."""
    return [task for task in tasks if same_spec(task["Spec"], spec["TaskTemplate"])]


def last_of_each(tasks: Sequence[TaskObject]) -> list[TaskObject]:
    """Returns the newest task of each replica, or of each node for a global service.

    A task that should run wins over newer ones that have ended: with ``start-first``, the old task
    outlives those of a failed update.
    """
    last: dict[object, TaskObject] = {}
    for task in sorted(tasks, key=lambda task: (is_wanted(task), created_at(task))):
        last[_replica(task)] = task
    return list(last.values())


def waits_for_unallocated(tasks: Sequence[TaskObject]) -> bool:
    """Returns whether a task waits for the end of a predecessor that never got to a phone."""
    stuck = {
        _replica(task) for task in tasks if task["Status"]["State"] == "new" and not is_wanted(task)
    }
    return any(task["DesiredState"] == "ready" and _replica(task) in stuck for task in tasks)


def _replica(task: TaskObject) -> int | str:
    return task.get("Slot") or task.get("NodeID") or task["ID"]


def last_of_replicas(spec: ServiceSpec, tasks: Sequence[TaskObject]) -> list[TaskObject]:
    """Works like :func:`last_of_each`, but omits replicas that the service no longer has. When it
    scales down, Swarm removes only their running tasks, and keeps their history."""
    last = last_of_each(tasks)
    if "Replicated" not in spec["Mode"]:
        return last
    wanted = [task for task in last if is_wanted(task)]
    ended = sorted((task for task in last if not is_wanted(task)), key=created_at, reverse=True)
    missing = max(0, spec["Mode"]["Replicated"].get("Replicas", 1) - len(wanted))
    return wanted + ended[:missing]


def container_id(task: TaskObject) -> str:
    """Returns the id of the task's container; empty until the container exists."""
    return (task["Status"].get("ContainerStatus") or {}).get("ContainerID", "")


def lacks_process(task: TaskObject) -> bool:
    """Returns whether the task's container had no process when its phone last reported."""
    return (task["Status"].get("ContainerStatus") or {}).get("PID") == 0


def created_at(task: TaskObject) -> str:
    """Returns the task's creation time as a sortable string."""
    return task.get("CreatedAt", "").rstrip("Z")


def as_unhealthy_exit(task: TaskObject) -> TaskObject:
    """Returns a completed task as failed, because Swarm has stopped it (``unhealthy_exits.py``)."""
    return {**task, "Status": {**task["Status"], "State": "failed", "Err": UNHEALTHY_EXIT}}


def is_completed(task: TaskObject, *, job: bool) -> bool:
    """Returns whether the task exited with 0 and Swarm does not restart it."""
    return task["Status"]["State"] == COMPLETED and (job or _restart_condition(task) != "any")


def starts_again(task: TaskObject) -> bool:
    """Returns whether the task exited with 0, but its restart policy restarts it."""
    return task["Status"]["State"] == COMPLETED and _restart_condition(task) == "any"


def restarts_within(task: TaskObject, seconds: float) -> bool:
    """Returns whether the task waits for a restart delay that is shorter than ``seconds``."""
    return task["DesiredState"] == "ready" and _policy(task).get("Delay", 0) < seconds * SECOND


def is_given_up(task: TaskObject) -> bool:
    """Returns whether the task is known to have failed or stopped, and Swarm does not replace it.
    Swarm creates any replacement at the moment when it shuts the old task down."""
    if task["Status"].get("Err") == UNHEALTHY_EXIT and not _restarts_after_success(task):
        return True
    has_stopped = task["Status"]["State"] in ("shutdown", *FAILED)
    # A global service's task has no slot, and needs no replacement on a drained phone.
    is_missed = has_failed(task) or (has_stopped and bool(task.get("Slot")))
    return is_missed and _is_not_replaced(task)


def may_restart(task: TaskObject) -> bool:
    """Returns whether the task's restart policy allows any restart."""
    return _restart_condition(task) != "none"


def is_lost(task: TaskObject, down: Container[str]) -> bool:
    """Returns whether a replica's last task is on a node that is ``down`` or removed, and Swarm
    does not replace it. The task may still run or have completed, so repeating it is not safe."""
    is_cut_off = task["Status"]["State"] == "orphaned" or task.get("NodeID", "") in down
    return is_cut_off and not has_ended(task) and bool(task.get("Slot")) and _is_not_replaced(task)


def _restarts_after_success(task: TaskObject) -> bool:
    is_of_job = task["DesiredState"] == COMPLETED
    return _restart_condition(task) == "any" and not is_of_job


def _is_not_replaced(task: TaskObject) -> bool:
    return task["DesiredState"] == "shutdown" and (
        _restart_condition(task) == "none" or bool(_policy(task).get("MaxAttempts"))
    )


def _restart_condition(task: TaskObject) -> str:
    return _policy(task).get("Condition") or "any"


def _policy(task: TaskObject) -> RestartSpec:
    return task["Spec"].get("RestartPolicy") or {}


def same_spec(task: TaskSpec, template: TaskSpec) -> bool:
    """Returns whether a task's spec matches the template. Swarm adds the same defaults to both.

    The placement does not count, because Swarm keeps a task whose phone meets the new constraints
    (``IsTaskDirty`` in SwarmKit). Docker's API does not show the ports that a task was created for.
    :func:`retired_ids` finds the tasks that such changes have ended.
    """
    keys = ("ContainerSpec", "ForceUpdate", "Resources", "RestartPolicy", "LogDriver", "Networks")
    return all((task.get(key) or None) == (template.get(key) or None) for key in keys)


def retired_ids(service: ServiceObject, tasks: Sequence[TaskObject]) -> set[str]:
    """Returns the tasks that the service's present version has replaced or dropped, whatever their
    specs are. Their failures say nothing about this version."""
    update = service.get("UpdateStatus") or {}
    # The managers' leader sets these times, and each task's creation time.
    start, end = (update.get(key, "").rstrip("Z") for key in ("StartedAt", "CompletedAt"))
    renewed = {
        _replica(task)
        for task in tasks
        if start and start <= created_at(task) <= (end or created_at(task))
    }
    replaced = [task for task in tasks if created_at(task) < start and _replica(task) in renewed]
    scaled_away = [task for task in tasks if task["DesiredState"] == "remove"]
    # A change of placement starts no update if it only takes a global service off some phones.
    placement = service["Spec"]["TaskTemplate"].get("Placement")
    vacated = {_replica(task) for task in last_of_each(tasks) if _is_displaced(task, placement)}
    displaced = [task for task in tasks if _replica(task) in vacated]
    return {task["ID"] for task in (*replaced, *scaled_away, *displaced)}


def _is_displaced(last: TaskObject, placement: PlacementSpec | None) -> bool:
    """Returns whether a replica's last task has an earlier placement, and lacks the replacement
    that its restart policy would have given it."""
    is_final = _is_not_replaced(last) or is_given_up(last) or is_completed(last, job=False)
    is_earlier = (last["Spec"].get("Placement") or None) != (placement or None)
    return last["DesiredState"] == "shutdown" and is_earlier and not is_final
