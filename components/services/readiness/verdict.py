"""Decides whether a rollout has succeeded, has failed, or needs more time. Does no I/O.

``waiting.py`` polls the service and passes each :class:`RolloutSample` to :func:`judge`.

Swarm restarts a failing service forever, and many services rely on this to wait for a database. So
failures are tolerated while other services pull images or start, and for a while after that.
"""

import re
from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from .convergence import ENDS, Progress

ROLLOUT_POLL_SECONDS = 0.25

# The time that the service's health check allows is added to this timeout.
CONVERGE_TIMEOUT_SECONDS = 300.0
# A phone with a slow disk and wifi may take this long for a large image.
PULL_TIMEOUT_SECONDS = 1800.0
# A migration of data may take this long.
JOB_TIMEOUT_SECONDS = 3600.0
# A task that cannot be scheduled now seldom can be later.
SCHEDULING_TIMEOUT_SECONDS = 45.0
# The managers' leader allocates addresses and ports at once, or not at all.
ALLOCATION_TIMEOUT_SECONDS = 20.0
# After its delay, an update goes on to the next phone at once, or not at all.
STALL_TIMEOUT_SECONDS = 20.0
# The error of a task whose phone has waited in vain for its own address in the task's network.
_PHONE_LACKS_ADDRESS = "ip addresses may be exhausted"
# If the network has room, the address may only be late, so the next task gets its chance.
MAX_MISSING_ADDRESSES = 2

# This many failures while nothing else starts mean that the service will not recover. A database
# needs about a minute on a phone to create its files.
MAX_CRASHES = 6
QUIET_SECONDS = 90.0
# A database may refuse its clients for a moment after it has opened its port. At Swarm's default
# restart delay, a client has another try in this time.
READY_SERVER_SECONDS = 10.0
# Each of these tasks had all the time that its health check allows.
MAX_UNHEALTHY_TASKS = 2
# If the command is missing, waiting for other services does not help.
MAX_START_FAILURES = 3
_START_ERROR = re.compile(
    r"non-zero exit \((126|127)\)|executable file not found|no such file or directory"
    r"|permission denied|exec format error"
)

# A process that crashes on startup usually does so within this time.
STEADY_SECONDS = 1.0
# A process that has failed before may run for some seconds each time.
STEADY_AFTER_FAILURE_SECONDS = 10.0
# Swarm watches the tasks of an update for this long, but not those of a service that was stopped.
STEADY_AFTER_STOP_SECONDS = 5.0
# A short one-time task has ended after this time, even on a busy phone.
END_SECONDS = 5.0
# A server such as gunicorn opens its port before it loads the application. So a server is watched
# for a multiple of the time that it needed to listen, which reflects its phone's speed.
STEADY_AFTER_LOADING_FACTOR = 2
MAX_STEADY_AFTER_LOADING_SECONDS = 30.0


class RolloutState(Enum):
    """The state of a rollout."""

    STARTING = auto()
    """Not all tasks run yet."""
    PULLING = auto()
    """A phone pulls the image."""
    WAITING_FOR_OTHERS = auto()
    """Tasks fail while this run still starts something else, which they may need."""
    WORKING = auto()
    """The tasks of a job or one-time service are running."""
    LOADING = auto()
    """All tasks of a server run, but not all of them listen yet."""
    WATCHING = auto()
    """All tasks run, but not for long enough."""

    SUCCEEDED = auto()
    """All tasks have run for long enough, or have exited with 0."""

    STOPPED_BY_SWARM = auto()
    """Swarm has paused the update, or rolls it back."""
    GIVEN_UP = auto()
    """A task has failed, and its restart policy does not restart it."""
    CANNOT_START = auto()
    """The image cannot run the service's command, or that of its health check."""
    CRASHED = auto()
    """A new task of an updated service has died during its start."""
    NOT_LISTENING = auto()
    """A server's task runs, but has not opened its ports to its visitors in time."""
    KEEPS_FAILING = auto()
    """Task after task fails, and nothing else has started for a while."""
    UNALLOCATED = auto()
    """Swarm cannot give a task its addresses or its published ports."""
    NO_PHONE = auto()
    """Swarm cannot schedule a task on any phone."""
    STALLED = auto()
    """Swarm waits for a task that it never starts, and updates no further phone."""
    TIMED_OUT = auto()


FAILED = frozenset(
    {
        RolloutState.STOPPED_BY_SWARM,
        RolloutState.GIVEN_UP,
        RolloutState.CANNOT_START,
        RolloutState.CRASHED,
        RolloutState.NOT_LISTENING,
        RolloutState.KEEPS_FAILING,
        RolloutState.UNALLOCATED,
        RolloutState.NO_PHONE,
        RolloutState.STALLED,
        RolloutState.TIMED_OUT,
    }
)
# Time in these states is not the service's fault, or has its own limit, so they restart its
# timeout.
_EXCUSED = (
    RolloutState.PULLING,
    RolloutState.WAITING_FOR_OTHERS,
    RolloutState.WORKING,
    RolloutState.LOADING,
)


@dataclass(frozen=True, kw_only=True)
class Goal:
    """The success criteria of a rollout, which are constant during the rollout."""

    timeout_seconds: float = CONVERGE_TIMEOUT_SECONDS
    """How long the tasks may take to start, in addition to ``health_seconds``."""
    health_seconds: float = 0.0
    """How long a task may take to pass its health check."""
    monitor_seconds: float = 0.0
    """How long the compose file wants new tasks to be monitored."""
    delay_seconds: float = 0.0
    """How long Swarm waits between the updates of two tasks."""
    until_done: bool = False
    """The tasks must exit with 0, even if the service is not a job."""
    may_end: bool = False
    """The service may turn out to be a one-time task."""
    fails_at_first_crash: bool = False
    """An old version can take over."""
    listen_seconds: float = 0.0
    """How long a server may take to listen."""
    check_start_period: float = float("inf")
    """How long the health check's program may be missing, because the task may install it."""


@dataclass(frozen=True, kw_only=True)
class Failures:
    """The task failures since the rollout began, including tasks that Swarm has deleted."""

    errors: Sequence[str] = ()
    """One error for each failed task."""
    unhealthy: int = 0
    """How many of these tasks failed their health check."""
    check_lacks_program: bool = False
    """The command of the last failed health check is missing in the image."""
    is_failing: bool = False
    """A task has failed since the last poll, or no task is starting or running."""


@dataclass(frozen=True, kw_only=True)
class Listeners:
    """Whether the running tasks of a server without a health check listen (``listening.py``)."""

    awaited: int = 0
    """How many tasks do not listen yet."""
    vanished: int = 0
    """How many of the awaited tasks have lost their process."""
    listening: int = 0
    closed_ports: str = ""
    """What an awaited task lacks, such as `port 80`."""
    loading_seconds: float = 0.0
    """The longest time that a task needed to listen."""
    problem: str = ""
    """What is wrong with an awaited task that has had its time to listen."""
    is_on_loopback: bool = False
    """Whether that task listens, but only on a loopback address."""
    warnings: Sequence[str] = ()
    """One line for each task that is no longer awaited, although it may not listen."""


@dataclass(frozen=True, kw_only=True)
class RolloutSample:
    """The state of the service at one poll."""

    at: float
    """Seconds since the rollout began, like all times in this module."""
    progress: Progress
    failures: Failures = field(default_factory=Failures)
    listeners: Listeners = field(default_factory=Listeners)
    idle_seconds: float = float("inf")
    """The time since the run's other work ended (``activity.py``)."""
    seconds_since_other_server: float = float("inf")
    """The time since the run last started a service that this one may need. Used only if a task
    has had its time to listen."""
    servers_ready_since: float = float("-inf")
    """Since when all such services have been ready (``needed_servers.py``)."""
    failed_task_started: float = 0.0
    """When the task started that has failed last."""
    has_new_tasks: bool = False
    """Whether a task had yet to start at one of the rollout's polls."""
    has_health_check: bool = False
    """Whether the service or its image has one. Used only if :func:`is_clean_start`."""
    has_full_network: bool = False
    """Whether one of its networks has no free address. Used only if :func:`missing_addresses`."""


@dataclass(frozen=True, kw_only=True)
class Verdict:
    """The state of a rollout, with the history that the next verdict needs.

    Each ``_since`` field is the time from which its condition has held continuously, or ``None``.
    """

    state: RolloutState = RolloutState.STARTING
    excused_until: float = 0.0
    ready_since: float | None = None
    unallocated_since: float | None = None
    no_phone_since: float | None = None
    no_check_program_since: float | None = None
    stalled_since: float | None = None


def judge(goal: Goal, before: Verdict, seen: RolloutSample) -> Verdict:
    """Returns the verdict after one more poll. A rollout begins with ``Verdict()``, and ends when
    the verdict's state is ``SUCCEEDED`` or a failure."""
    state = _interim_state(goal, seen)
    lacks_program = bool(seen.progress.starting) and seen.failures.check_lacks_program
    is_unallocated = bool(seen.progress.unallocated)
    verdict = Verdict(
        state=state,
        excused_until=seen.at if state in _EXCUSED else before.excused_until,
        ready_since=_since(before.ready_since, seen.at, holds=_tasks_are_ready(goal, seen)),
        unallocated_since=_since(before.unallocated_since, seen.at, holds=is_unallocated),
        no_phone_since=_since(before.no_phone_since, seen.at, holds=bool(seen.progress.waiting)),
        no_check_program_since=_since(before.no_check_program_since, seen.at, holds=lacks_program),
        stalled_since=_since(before.stalled_since, seen.at, holds=seen.progress.is_stalled),
    )
    return replace(verdict, state=_final_state(goal, verdict, seen) or state)


def _final_state(goal: Goal, verdict: Verdict, seen: RolloutSample) -> RolloutState | None:
    def lasted(since: float | None) -> float:
        return float("-inf") if since is None else seen.at - since

    if _is_reached(goal, seen) and lasted(verdict.ready_since) >= _seconds_to_watch(goal, seen):
        return RolloutState.SUCCEEDED
    if lasted(verdict.unallocated_since) > ALLOCATION_TIMEOUT_SECONDS or _lacks_address(seen):
        return RolloutState.UNALLOCATED
    if seen.progress.stop_message:
        return RolloutState.STOPPED_BY_SWARM
    if seen.progress.given_up:
        return RolloutState.GIVEN_UP
    if _cannot_start(seen.failures):
        return RolloutState.CANNOT_START
    if lasted(verdict.no_check_program_since) >= goal.check_start_period:
        return RolloutState.CANNOT_START
    if _has_crashed(goal, seen):
        return RolloutState.CRASHED
    if _does_not_listen(goal, seen):
        return RolloutState.NOT_LISTENING
    if _keeps_failing(seen):
        return RolloutState.KEEPS_FAILING
    if lasted(verdict.no_phone_since) > SCHEDULING_TIMEOUT_SECONDS:
        return RolloutState.NO_PHONE
    if lasted(verdict.stalled_since) > goal.delay_seconds + STALL_TIMEOUT_SECONDS:
        return RolloutState.STALLED
    if seen.at > _deadline(goal, verdict, seen):
        return RolloutState.TIMED_OUT
    return None


def _interim_state(goal: Goal, seen: RolloutSample) -> RolloutState:
    progress = seen.progress
    if progress.preparing:
        return RolloutState.PULLING
    if is_stuck(goal, seen) and seen.idle_seconds == 0:
        return RolloutState.WAITING_FOR_OTHERS
    if _must_end(goal, seen) and progress.running + progress.starting > progress.ended:
        return RolloutState.WORKING
    if progress.converged and seen.listeners.awaited > seen.listeners.vanished:
        return RolloutState.LOADING
    return RolloutState.WATCHING if _is_reached(goal, seen) else RolloutState.STARTING


def _since(before: float | None, now: float, *, holds: bool) -> float | None:
    if not holds:
        return None
    return now if before is None else before


def _is_reached(goal: Goal, seen: RolloutSample) -> bool:
    if goal.until_done:
        return seen.progress.done
    return seen.progress.converged and not seen.listeners.awaited


def _tasks_are_ready(goal: Goal, seen: RolloutSample) -> bool:
    """Returns whether the tasks meet the rollout's goal, even during Swarm's monitor period."""
    return _is_reached(goal, replace(seen, progress=replace(seen.progress, updating=False)))


def _must_end(goal: Goal, seen: RolloutSample) -> bool:
    return goal.until_done or seen.progress.job


def _seconds_to_watch(goal: Goal, seen: RolloutSample) -> float:
    """Returns how long a rollout's success criteria must hold continuously before it succeeds."""
    if seen.has_health_check and is_clean_start(goal, seen):
        # A task that has just passed its health check did not crash on startup.
        return seen.progress.watched_seconds
    seconds = STEADY_AFTER_FAILURE_SECONDS if seen.failures.errors else STEADY_SECONDS
    after_loading = STEADY_AFTER_LOADING_FACTOR * seen.listeners.loading_seconds
    seconds = max(seconds, min(after_loading, MAX_STEADY_AFTER_LOADING_SECONDS))
    if goal.may_end and not seen.listeners.listening:
        seconds = max(seconds, END_SECONDS)
    if not seen.progress.ended:
        seconds = max(seconds, goal.monitor_seconds)
        if goal.fails_at_first_crash and seen.has_new_tasks and not seen.listeners.listening:
            seconds = max(seconds, STEADY_AFTER_STOP_SECONDS - seen.progress.watched_seconds)
    return seconds + seen.progress.watched_seconds


def _lacks_address(seen: RolloutSample) -> bool:
    return missing_addresses(seen.failures) >= (
        1 if seen.has_full_network else MAX_MISSING_ADDRESSES
    )


def missing_addresses(failures: Failures) -> int:
    """Counts the tasks that have failed because their phone got no address in a network."""
    return sum(_PHONE_LACKS_ADDRESS in error for error in failures.errors)


def _cannot_start(failures: Failures) -> bool:
    if failures.unhealthy and failures.check_lacks_program:
        return True
    return sum(map(never_ran, failures.errors)) >= MAX_START_FAILURES


def _has_crashed(goal: Goal, seen: RolloutSample) -> bool:
    """Returns whether an updated service has died, and no starting service can be the reason."""
    if not goal.fails_at_first_crash or not seen.failures.errors:
        return False
    if has_only_restarted_itself(seen.progress, seen.failures):
        return False
    if seen.failed_task_started < seen.servers_ready_since:
        return False
    if seen.at - seen.servers_ready_since < READY_SERVER_SECONDS:
        return False
    # After a tolerated failure, the current task may be the one that succeeds.
    return seen.failures.is_failing


def _does_not_listen(goal: Goal, seen: RolloutSample) -> bool:
    """Returns whether a server has had its time to listen. It may wait for its database first, so
    that time also counts from the start of each service that it may need."""
    if not seen.listeners.problem:
        return False
    if seen.listeners.is_on_loopback:
        return True
    # The task may be from an earlier `up`, and this one about to start the repaired database.
    has_looked_around = seen.at >= min(READY_SERVER_SECONDS, goal.listen_seconds)
    return has_looked_around and seen.seconds_since_other_server >= goal.listen_seconds


def has_only_restarted_itself(progress: Progress, failures: Failures) -> bool:
    """Returns whether the only failures are one exit with 0 for each replica. Some servers end
    after they have migrated their data, and rely on their restart policy."""
    return set(failures.errors) == {ENDS} and len(failures.errors) <= max(progress.wanted, 1)


def _keeps_failing(seen: RolloutSample) -> bool:
    failures = seen.failures
    crashes = len(failures.errors) >= MAX_CRASHES
    stays_unhealthy = failures.unhealthy >= MAX_UNHEALTHY_TASKS and seen.at >= QUIET_SECONDS
    is_alone = seen.idle_seconds >= QUIET_SECONDS
    # After many failures, the current task may be the one that starts slowly and succeeds.
    return (crashes or stays_unhealthy) and is_alone and failures.is_failing


def _deadline(goal: Goal, verdict: Verdict, seen: RolloutSample) -> float:
    limit = goal.timeout_seconds + goal.health_seconds
    # Pulls and jobs extend the deadline, but only up to their own timeout.
    latest = max(limit, JOB_TIMEOUT_SECONDS if _must_end(goal, seen) else PULL_TIMEOUT_SECONDS)
    latest = max(latest, goal.listen_seconds + goal.timeout_seconds)
    return min(verdict.excused_until + limit, latest)


def never_ran(error: str) -> bool:
    """Returns whether this task error means that the container's command could not be executed."""
    return _START_ERROR.search(error) is not None


def is_clean_start(goal: Goal, seen: RolloutSample) -> bool:
    """Returns whether all tasks run, and none has failed."""
    # Right after an update, Swarm may not have counted the tasks that it needs.
    is_counted = seen.at >= ROLLOUT_POLL_SECONDS and bool(seen.progress.running)
    return is_counted and _is_reached(goal, seen) and not seen.failures.errors


def is_stuck(goal: Goal, seen: RolloutSample) -> bool:
    """Returns whether tasks have failed, and the service does not run yet."""
    return bool(seen.failures.errors) and not _is_reached(goal, seen)


def is_overdue(goal: Goal, before: Verdict, seen: RolloutSample) -> bool:
    """Returns whether a service is still unhealthy after the time that its health check allows."""
    if not seen.progress.starting or _must_end(goal, seen):
        return False
    return 0 < goal.health_seconds < seen.at - before.excused_until
