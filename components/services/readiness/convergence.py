"""Counts a service's running and desired tasks, to tell whether it has converged. Does no I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace

from components.compose.units import SECOND
from components.project.hints import hint
from components.remote.swarm_objects import ServiceObject, ServiceSpec, TaskObject
from components.services.jobs import schedule_of
from components.services.specs.docker_spec import is_job
from components.services.specs.periodic import is_periodic

from .evictions import crowded_out, no_room, without_evictions
from .task_records import (
    COMPLETED,
    UNASSIGNED,
    created_at,
    has_failed,
    is_completed,
    is_given_up,
    is_lost,
    is_serving,
    is_wanted,
    iteration,
    last_of_each,
    last_of_replicas,
    retired_ids,
    same_spec,
    starts_again,
    unrecovered,
    with_current_spec,
)

# States of a task that is assigned to a node and has not ended.
ALIVE = ("assigned", "accepted", "preparing", "ready", "starting", "running")
# Swarm's default time to watch an updated task.
_MONITOR = 5 * SECOND
# Part of the scheduler's error if a task needs a host port that is in use.
_HOST_PORT = "host-mode port"
# The error for a task that exits with 0 although the service is not declared as a one-time task.
ENDS = (
    "the service exits with 0, and Swarm starts it again each time; if the service should end, "
    'write deploy.restart_policy.condition: on-failure, or restart: "no"'
)
# The states of an update that has neither completed nor been rolled back.
IN_PROGRESS = ("updating", "paused")
# The states of an update that Swarm has paused, or has stopped rolling back.
STOPPED_UPDATE_STATES = ("paused", "rollback_completed", "rollback_paused")
_ROLLED_BACK = ("rollback_completed", "rollback_paused", "rollback_started")
# Marks a service that `up` scaled to 0 because it has completed. The next deployed spec removes it.
ENDED_LABEL = "cloudlet.ended"


@dataclass(frozen=True, kw_only=True)
class Progress:
    """The state of a service's tasks.

    - ``running`` of ``desired`` tasks have the current spec and are healthy, or exited with 0 and
      will not restart; ``ended`` counts the latter. ``job``: the service is a job.
    - ``resting`` tasks wait for their next run (``periodic.py``), and count as running.
    - ``serving`` tasks run any version of the spec, on a node that is not down.
    - ``preparing`` tasks pull their image. ``starting`` tasks have not passed their health check.
    - ``version`` is "the new version" during an update, and "the old version" once it rolls back.
    - ``phones`` is the number of phones that a global service should run on. Swarm does not count a
      phone where its task has failed permanently.
    - ``placed`` has the id and node of the newest task of each replica with the current spec.
    - ``tasks`` has all listed tasks by id, including the ended ones in Swarm's history.
    - ``failed`` maps the ids of failed tasks to their errors, oldest first. The service may have
      recovered since. ``given_up``: its restart policy does not restart one of them.
    - ``lost``: a task has lost its phone, and the restart policy does not replace it.
    - ``unallocated`` tasks should run, but lack an address or a port (``allocation.py``).
    - ``waiting`` is the scheduler's reason if a task cannot be scheduled.
    - ``stop_message`` is set if Swarm has paused the update (``is_paused``), or rolls it back.
    - ``watched_seconds`` is the extra time for which cloudlet watches the tasks: the update's
      ``monitor`` period if only a phone that is down, or a task that never starts, keeps the
      update from completing, or else 0. ``is_stalled``: such a task may keep it from other phones.
    """

    running: int
    desired: int
    updating: bool
    ended: int = 0
    resting: int = 0
    serving: int = field(default=0, compare=False)
    job: bool = False
    version: str = ""
    phones: int | None = None
    preparing: int = 0
    starting_tasks: frozenset[str] = frozenset()
    running_tasks: frozenset[str] = field(default=frozenset(), compare=False)
    tasks: Mapping[str, TaskObject] = field(
        default_factory=dict[str, TaskObject], compare=False, repr=False
    )
    placed: frozenset[tuple[str, str]] = field(default=frozenset(), compare=False)
    watched_seconds: float = 0.0
    is_stalled: bool = False
    failed: Mapping[str, str] = frozendict()
    given_up: bool = False
    lost: bool = False
    unallocated: int = 0
    waiting: str = ""
    stop_message: str = ""
    is_paused: bool = field(default=False, compare=False)

    @property
    def starting(self) -> int:
        return len(self.starting_tasks)

    @property
    def wanted(self) -> int:
        """The desired task count, plus the phones on which a global service's task has failed."""
        return self.phones or self.desired

    @property
    def available(self) -> int:
        """Counts running tasks, including old versions, which still serve during an update."""
        return self.running if self.job else self.serving + self.ended + self.resting

    @property
    def converged(self) -> bool:
        if self.updating or self.stop_message:
            return False
        return self.done if self.job else self.running == self.desired

    @property
    def runs_everywhere(self) -> bool:
        """Whether all tasks run. ``converged`` is not enough for a global service, because Swarm
        does not count a phone that waits for its next task."""
        if self.phones is None:
            return self.converged
        delayed = sum(task["DesiredState"] == "ready" for task in self.tasks.values())
        lacks_task = self.given_up or delayed > self.resting
        return self.converged and not lacks_task and self.running + self.resting > 0

    @property
    def done(self) -> bool:
        return self.ended == self.desired and not self.updating and not self.stop_message


def assess(
    service: ServiceObject,
    tasks: Sequence[TaskObject],
    down: Collection[str] = (),
    absent: Collection[str] = (),
) -> Progress:
    """Counts a service's tasks by their state.

    Args:
        service: an item of ``GET /services?status=true``.
        tasks: ``GET /tasks`` for that service. Docker calls a task ``running`` only when it has
            passed its health check.
        down: ids of unreachable nodes. If a phone dies during the update of a global service, Swarm
            waits for its task until the phone is back.
        absent: ids of nodes whose join failed. A global service gets a task for each, which no
            phone will ever run.
    """
    if schedule_of(service["Spec"]):
        # Nothing waits for the runs of a scheduled job.
        return Progress(running=0, desired=0, updating=False)
    waits_for_down_nodes = _waits_only_for({*down, *absent}, tasks)
    service, tasks = _without_nodes(service, tasks, absent)
    spec = service["Spec"]
    crowded = crowded_out(spec, tasks)
    tasks = _relevant_tasks(service, tasks)

    current = _current_tasks(spec, tasks)
    newest = with_current_spec(spec, last_of_replicas(spec, tasks))
    completed = sum(is_completed(task, job=is_job(spec)) for task in newest)
    desired = _count_desired(service, tasks, completed)
    # Swarm does not count a task that waits for its restart's delay, or is not restarted.
    desired += sum(task["DesiredState"] != "running" for task in crowded)
    ended = min(completed, desired)
    resting = _count_resting(spec, newest)

    state = update_state(service)
    if state == "paused" and _ends_as_intended(spec, newest, ended=ended, desired=desired):
        # Swarm pauses an update if its tasks end early, even if they should end.
        state = "completed"
    has_twin = state == "updating" and _waits_for_twin(spec, tasks)
    is_blocked = has_twin or (state == "updating" and waits_for_down_nodes)

    return Progress(
        running=_count_running(current, idle=ended + resting, desired=desired),
        desired=desired,
        ended=ended,
        resting=resting,
        serving=sum(is_serving(task) and task.get("NodeID") not in down for task in tasks),
        job=is_job(spec),
        version=_version(state),
        phones=_count_phones(service, tasks, desired),
        preparing=len(_ids_in_state(current, "preparing")),
        starting_tasks=_ids_in_state(current, "starting"),
        running_tasks=_ids_in_state(current, "running"),
        tasks={task["ID"]: task for task in tasks},
        placed=frozenset((task["ID"], node) for task in newest if (node := task.get("NodeID"))),
        updating=state in ("updating", "rollback_started") and not is_blocked,
        watched_seconds=_watched_seconds(spec) if is_blocked else 0.0,
        is_stalled=has_twin and len(_ids_in_state(current, "running")) == len(current) < desired,
        failed=_errors(service, tasks, rolled_back=state in _ROLLED_BACK),
        given_up=state in ("", "completed") and any(map(is_given_up, newest)),
        lost=state in ("", "completed") and any(is_lost(task, down) for task in newest),
        unallocated=len(_ids_in_state(current, "new")),
        waiting=_scheduling_error(spec, tasks, down) or no_room(crowded),
        stop_message=_stop_message(state, service),
        is_paused=state == "paused",
    )


def without_recovered_failures(progress: Progress) -> Progress:
    """Keeps only the failures that explain why a replica is down now."""
    tasks = sorted(unrecovered(progress.tasks.values(), progress.failed), key=created_at)
    return replace(progress, failed={task["ID"]: progress.failed[task["ID"]] for task in tasks})


def is_kept_ended(service: ServiceObject) -> bool:
    """Returns whether the service is still scaled to 0 because it has completed."""
    spec = service["Spec"]
    is_scaled_to_zero = spec["Mode"].get("Replicated") == {"Replicas": 0}
    return ENDED_LABEL in spec.get("Labels", ()) and is_scaled_to_zero


def is_done(*, ended: int, wanted: int, is_kept: bool) -> bool:
    """Returns whether all of a service's tasks have completed, and Swarm will not start them again.
    ``is_kept`` is the result of :func:`is_kept_ended`."""
    return is_kept or 0 < wanted <= ended


def update_state(service: ServiceObject) -> str:
    """Returns the state of the service's last update; empty if that replaced no task."""
    status = service.get("UpdateStatus") or {}
    return status.get("State", "")


def without_stopped_update(service: ServiceObject) -> ServiceObject:
    """Drops the status of an update that Swarm has paused or rolled back. Swarm reports it until
    the next update, and :func:`assess` would describe that update instead of the present tasks."""
    return without_update(service) if update_state(service) in STOPPED_UPDATE_STATES else service


def without_update(service: ServiceObject) -> ServiceObject:
    """Drops the status of the service's last update."""
    service = service.copy()
    service.pop("UpdateStatus", None)
    return service


def _relevant_tasks(service: ServiceObject, tasks: Sequence[TaskObject]) -> Sequence[TaskObject]:
    if "Global" in service["Spec"]["Mode"]:
        return without_evictions(tasks)
    if is_job(service["Spec"]):
        latest_run = iteration(service.get("JobStatus"))
        return [task for task in tasks if iteration(task) == latest_run]
    return tasks


def _current_tasks(spec: ServiceSpec, tasks: Sequence[TaskObject]) -> list[TaskObject]:
    """Returns the tasks with the current spec that Swarm wants to run now."""
    desired_state = COMPLETED if is_job(spec) else "running"
    wanted = [task for task in tasks if task["DesiredState"] == desired_state]
    return with_current_spec(spec, wanted)


def _ids_in_state(tasks: Sequence[TaskObject], state: str) -> frozenset[str]:
    return frozenset(task["ID"] for task in tasks if task["Status"]["State"] == state)


def _count_resting(spec: ServiceSpec, newest: Sequence[TaskObject]) -> int:
    if not is_periodic(spec):
        return 0
    return sum(task["DesiredState"] == task["Status"]["State"] == "ready" for task in newest)


def _count_running(current: Sequence[TaskObject], *, idle: int, desired: int) -> int:
    """Counts the running tasks. ``idle`` ones, which have ended or rest, make up for the others."""
    running = sum(task["Status"]["State"] == "running" for task in current)
    # For a moment, more tasks may run: an update may start the new ones first.
    missing = max(0, desired - running)
    return running + min(idle, missing)


def _ends_as_intended(
    spec: ServiceSpec, newest: Sequence[TaskObject], *, ended: int, desired: int
) -> bool:
    """Returns whether all replicas have completed, or all of a periodic service are updated."""
    if ended == desired:
        return True
    return is_periodic(spec) and len(newest) >= desired


def _scheduling_error(spec: ServiceSpec, tasks: Sequence[TaskObject], down: Collection[str]) -> str:
    # A phone that is down never reports that its task has stopped.
    reachable = [task for task in tasks if task.get("NodeID") not in down]
    for task in _current_tasks(spec, tasks):
        reason = task["Status"].get("Err")
        if task["Status"]["State"] != "pending" or not reason:
            continue
        if has_port_conflict(task) and any(map(_is_stopping, reachable)):
            # The old task may keep the port for its whole stop_grace_period.
            continue
        return _with_ports(reason, spec)
    return ""


def has_port_conflict(task: TaskObject) -> bool:
    """Returns whether the task should run, but waits for a host port that is in use."""
    status = task["Status"]
    is_pending = status["State"] == "pending" and task["DesiredState"] in ("running", COMPLETED)
    return is_pending and _HOST_PORT in status.get("Err", "")


def _is_stopping(task: TaskObject) -> bool:
    return task["DesiredState"] in ("shutdown", "remove") and task["Status"]["State"] == "running"


def _without_nodes(
    service: ServiceObject, tasks: Sequence[TaskObject], nodes: Collection[str]
) -> tuple[ServiceObject, Sequence[TaskObject]]:
    dropped = [task for task in tasks if task.get("NodeID") in nodes]
    if dropped and "Global" in service["Spec"]["Mode"]:
        counts = service.get("ServiceStatus", {})
        desired = counts.get("DesiredTasks", 0) - sum(
            task["DesiredState"] == "running" for task in dropped
        )
        service = {**service, "ServiceStatus": {**counts, "DesiredTasks": desired}}
    return service, [task for task in tasks if task not in dropped]


def has_started(service: ServiceObject, tasks: Sequence[TaskObject]) -> bool:
    """Returns whether a task with the service's current spec is running or has run."""
    is_idle = all(task["Status"]["State"] != "running" for task in tasks)
    return any(
        task["Status"]["State"] in ("running", "failed", COMPLETED)
        # The task before it has ended, and this one waits for the restart's delay.
        or (is_idle and task["DesiredState"] == "ready")
        for task in last_of_replicas(service["Spec"], tasks)
        if same_spec(task["Spec"], service["Spec"]["TaskTemplate"])
    )


def retry_hint() -> str:
    """Returns the advice for the user after an update was rolled back."""
    return f"`{hint('up')}` tries it again"


def _with_ports(reason: str, spec: ServiceSpec) -> str:
    endpoint = spec.get("EndpointSpec") or {}
    ports = endpoint.get("Ports") or []
    wanted = [
        str(port["PublishedPort"])
        for port in ports
        if port.get("PublishMode") == "host" and "PublishedPort" in port
    ]
    return reason.replace(_HOST_PORT, f"port {' or '.join(wanted)}") if wanted else reason


def _watched_seconds(spec: ServiceSpec) -> float:
    config = spec.get("UpdateConfig") or {}
    return (config.get("Monitor") or _MONITOR) / SECOND


def first_start_seconds(service: ServiceObject) -> float:
    """Returns how long to monitor a new service's tasks: its ``monitor`` period, if that exceeds
    Swarm's default, or else 0. Swarm itself applies the period only to updates."""
    seconds = _watched_seconds(service["Spec"])
    return seconds if seconds > _MONITOR / SECOND and not service.get("UpdateStatus") else 0.0


def _waits_only_for(down: Collection[str], tasks: Sequence[TaskObject]) -> bool:
    nodes = [
        task.get("NodeID")
        for task in tasks
        if task["Status"]["State"] in (*UNASSIGNED, *ALIVE)
        and (task.get("NodeID") in down or not _is_abandoned(task))
        # Until the old task stops, its desired state is "shutdown" and its successor's "ready".
        and (task.get("NodeID") in down or task["DesiredState"] != "running")
    ]
    return bool(nodes) and all(node in down for node in nodes)


def _waits_for_twin(spec: ServiceSpec, tasks: Sequence[TaskObject]) -> bool:
    """Returns whether only a task that will never start keeps a global service's update open.

    In a race, Swarm makes two new tasks for one phone, and shuts one down. If a host port has kept
    that one pending, the update waits for it forever (``updateTask`` in
    https://github.com/moby/swarmkit/blob/master/manager/orchestrator/update/updater.go).
    """
    live = [one for one in tasks if one["Status"]["State"] in (*UNASSIGNED, *ALIVE)]
    serving = {task.get("NodeID") for task in live if is_serving(task)}
    twins = [task for task in with_current_spec(spec, live) if _is_abandoned(task)]
    is_settled = all(task["DesiredState"] == "running" or _is_abandoned(task) for task in live)
    has_twin = any(task.get("NodeID") in serving for task in twins)
    return "Global" in spec["Mode"] and is_settled and has_twin


def _is_abandoned(task: TaskObject) -> bool:
    """Returns whether Swarm shut the task down before it reached a phone. Its state then stays."""
    return task["Status"]["State"] in UNASSIGNED and task["DesiredState"] == "shutdown"


def _count_desired(service: ServiceObject, tasks: Sequence[TaskObject], ended: int) -> int:
    mode = service["Spec"]["Mode"]
    if "Replicated" in mode:
        return mode["Replicated"].get("Replicas", 1)
    if "ReplicatedJob" in mode:
        job = mode["ReplicatedJob"] or {}
        return job.get("TotalCompletions", job.get("MaxConcurrent", 1))
    if "GlobalJob" in mode:
        return len(last_of_each(tasks))
    # Swarm itself counts no task that has ended.
    return service.get("ServiceStatus", {}).get("DesiredTasks", 0) + ended


def _count_phones(service: ServiceObject, tasks: Sequence[TaskObject], desired: int) -> int | None:
    if "Global" not in service["Spec"]["Mode"]:
        return None
    template, retired = service["Spec"]["TaskTemplate"], retired_ids(service, tasks)
    nodes = {
        task.get("NodeID")
        for task in last_of_each(tasks)
        if is_wanted(task)
        or (has_failed(task) and same_spec(task["Spec"], template) and task["ID"] not in retired)
    }
    return max(len(nodes), desired)


def _version(state: str) -> str:
    if state in _ROLLED_BACK:
        return "the old version"
    return "the new version" if state in IN_PROGRESS else ""


def _errors(
    service: ServiceObject, tasks: Sequence[TaskObject], *, rolled_back: bool
) -> dict[str, str]:
    spec = service["Spec"]
    failed = [task for task in sorted(tasks, key=created_at) if _is_failure(spec, task)]
    # A requested rollback is an update of its own, which retires the tasks whose errors explain it.
    # Swarm's own rollback continues the failed update, and leaves no previous spec.
    if not (rolled_back and service.get("PreviousSpec")):
        retired = retired_ids(service, tasks)
        failed = [task for task in failed if task["ID"] not in retired]
    template = spec["TaskTemplate"]
    others = [task for task in failed if not same_spec(task["Spec"], template)]
    if rolled_back and others:
        # A rollback discards the failed spec, but the newest task with another spec has it.
        template = others[-1]["Spec"]
    return {task["ID"]: _error_of(task) for task in failed if same_spec(task["Spec"], template)}


def _is_failure(spec: ServiceSpec, task: TaskObject) -> bool:
    return has_failed(task) or (starts_again(task) and not is_job(spec) and not is_periodic(spec))


def _error_of(task: TaskObject) -> str:
    if starts_again(task):
        return ENDS
    return task["Status"].get("Err") or task["Status"].get("Message", "")


def _stop_message(state: str, service: ServiceObject) -> str:
    status = service.get("UpdateStatus") or {}
    message = status.get("Message", "")
    if state in _ROLLED_BACK:
        return f"the update failed and was rolled back ({message}); {retry_hint()}"
    if state == "paused":
        return f"the update was paused ({message})"
    return ""
