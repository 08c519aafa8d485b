"""Waits until a service runs.

This module polls Docker. ``verdict.py`` decides when a rollout has succeeded or failed.
"""

import os
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import cached_property

from components.base.errors import CloudletError
from components.base.polling import STALLED_POLL_SECONDS, clock
from components.compose.units import SECOND
from components.remote import host_cache
from components.remote.engine_api import Engine
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import (
    down_node_ids,
    has_joined,
    inspect_service,
    name_of,
    nodes_by_id,
    update_spec,
)
from components.remote.swarm_objects import ServiceObject
from components.services.activity import Work, busy, idle_seconds, seconds_since_needed_server
from components.services.specs.one_time import has_ended_well, keep_ended

from . import allocation
from .check_times import start_seconds as healthy_after
from .convergence import (
    STOPPED_UPDATE_STATES,
    Progress,
    assess,
    first_start_seconds,
    has_port_conflict,
    update_state,
    without_update,
)
from .evictions import NO_ROOM
from .failure_record import FailureRecord
from .health_checks import checked_tasks, declares_health_check, has_health_check, hidden_test
from .listening import LISTEN_TIMEOUT_SECONDS, ListenTimeouts
from .needed_servers import NeededServers
from .port_probe import PROBE_POLL_SECONDS, PortProbe
from .ports import AwaitedPorts
from .status_line import StatusLine
from .task_records import lacks_process
from .verdict import (
    CONVERGE_TIMEOUT_SECONDS,
    FAILED,
    ROLLOUT_POLL_SECONDS,
    Goal,
    RolloutSample,
    RolloutState,
    Verdict,
    has_only_restarted_itself,
    is_clean_start,
    is_overdue,
    is_stuck,
    judge,
    missing_addresses,
    never_ran,
)

_FAILED_RUN = "its run has failed, and Swarm repeats it only after deploy.restart_policy.delay"
_STALLED = "Swarm waits for a task that it never starts, and updates no further phone; deploy again"
# Tests shorten the timeout of a rollout with this.
_TIMEOUT_VARIABLE = "CLOUDLET_ROLLOUT_TIMEOUT"
_LISTEN_VARIABLE = "CLOUDLET_LISTEN_TIMEOUT"
_SKIP_ADVICE = (
    "if it cannot listen until `up` has set up something later, such as another service's "
    f"hostname, run this one `up` with {_LISTEN_VARIABLE}=0"
)
_LISTEN_ADVICE = (
    f"if it needs more time, give it a healthcheck, or set {_LISTEN_VARIABLE} to more seconds. If "
    f"it is not meant to listen, remove the port, or run this one `up` with {_LISTEN_VARIABLE}=0"
)
# A server that still loads after this time is polled less often: it may share the manager's phone.
_SLOW_START_SECONDS = 10.0
# Part of the scheduler's error for a node that is not ready.
_UNAVAILABLE = "not available"


class ServiceFailedError(PhoneError):
    """The service itself has failed, unlike other PhoneErrors, which are connection problems."""

    advice = ""
    """What else to try, for the end of the caller's message."""


class ServerCrashedError(ServiceFailedError):
    """A task has died during its start, or does not listen. Swarm may not notice either."""


class UnallocatedError(ServiceFailedError):
    """Swarm cannot give a task its addresses or its published ports."""


class StalledError(ServiceFailedError):
    """Swarm's update waits forever, through no fault of the service. A new update ends that."""


@dataclass(frozen=True, kw_only=True)
class Startup:
    """What a deployment knows about a service's start, and Swarm's spec does not tell."""

    ports: AwaitedPorts = field(default_factory=AwaitedPorts)
    """Unless its image has a health check, a task has started when it listens on these."""
    listen_seconds: float = 0
    """Replaces a shorter default time to listen, unless the user has set that time."""
    subnets: allocation.WantedSubnets = field(default_factory=dict[str, list[str]])
    rolls_back: bool = False
    """Whether the caller rolls back to an old version if this one fails."""
    may_end: bool = False
    """Whether to keep Swarm from restarting a task that exits with 0."""
    may_serve: bool = False
    """Whether other services may connect to this one, and fail until it is ready."""
    needs: Sequence[str] = ()
    """The services that this one depends on."""
    check_start_period: float = float("inf")
    """The ``start_period`` of the compose file's own health check, in seconds."""
    make_room: Callable[[], None] = lambda: None
    """Is called while no phone has the memory or the CPUs that a task reserves."""
    check: Callable[[], None] = lambda: None
    """Is called before each poll, and may raise to end the wait."""
    runs_hidden_check: bool = True
    """Whether to wait for a health check that is hidden from Swarm."""


def progress_of(manager: Engine, name: str, *, ignores_update: bool = False) -> Progress:
    """Fetches and counts the service's tasks. ``ignores_update`` disregards its update status."""
    service = _with_task_counts(manager, name)
    if ignores_update:
        service = without_update(service)
    tasks = checked_tasks(manager, name)
    progress = assess(service, tasks)
    is_held_up = progress.updating and progress.running == progress.desired
    # Without the nodes, a dead phone's task seems to be stopping, which hides a port conflict.
    conflicts = [task["Status"].get("Err", "") for task in tasks if has_port_conflict(task)]
    if not is_held_up and not any(
        _UNAVAILABLE in message for message in (progress.waiting, *conflicts)
    ):
        return progress
    nodes = manager.get("/nodes")
    absent = {node["ID"] for node in nodes if not has_joined(node)}
    return assess(service, tasks, down_node_ids(nodes), absent)


def _with_task_counts(manager: Engine, name: str) -> ServiceObject:
    services = manager.get("/services", status=True, filters={"name": [name]})
    return next(item for item in services if item["Spec"]["Name"] == name)


def rollout_timeout() -> float:
    """Returns a rollout's timeout in seconds. Raises CloudletError if its variable is invalid."""
    return _seconds_in(_TIMEOUT_VARIABLE, CONVERGE_TIMEOUT_SECONDS)


def listen_timeout() -> float:
    """Returns a server's time to listen. Raises CloudletError if its variable is invalid."""
    return _seconds_in(_LISTEN_VARIABLE, LISTEN_TIMEOUT_SECONDS)


def listen_timeouts(startup: Startup) -> ListenTimeouts:
    """Returns the times to listen for this start. Raises CloudletError for an invalid variable."""
    seconds = listen_timeout()
    if os.environ.get(_LISTEN_VARIABLE):
        return ListenTimeouts(seconds=seconds, loopback_seconds=seconds)
    if startup.listen_seconds > seconds:
        # A loopback address is more often a mistake than a migration, so it gets no more time.
        return ListenTimeouts(seconds=startup.listen_seconds, loopback_seconds=seconds)
    return ListenTimeouts() if startup.rolls_back else ListenTimeouts(loopback_seconds=seconds)


def _seconds_in(variable: str, default: float) -> float:
    text = os.environ.get(variable)
    with suppress(ValueError):
        if (seconds := float(text or default)) >= 0:
            return seconds
    raise CloudletError(f"{variable} is {text!r}; write a number of seconds, or unset it")


def wait_converged(
    manager: Engine,
    name: str,
    start_seconds: float = 0.0,
    *,
    until_done: bool = False,
    ignores_earlier_update: bool = False,
    startup: Startup | None = None,
    echo: Callable[[str], None] = lambda _: None,
    show: Callable[[str], None] = lambda _: None,
) -> None:
    """Waits until all of a service's tasks are healthy or, as for a job, have exited with 0.

    ``start_seconds`` can extend the time that the health check gives a task. ``until_done`` waits
    for the tasks to exit, as for a job. ``ignores_earlier_update`` disregards a pause or rollback,
    which Swarm reports until the next update. ``show`` receives status lines.

    Raises:
        ServiceFailedError: the service fails; with Swarm's reason, the last task's error and the
            last lines of the log.
        PhoneError: the manager is unreachable.
    """
    startup = startup or Startup()
    with busy() as work:
        probe = PortProbe(manager, startup.ports, listen_timeouts(startup))
        observer = _Observer(manager, name, work, startup, probe)
        has_stopped = update_state(observer.service) in STOPPED_UPDATE_STATES
        observer.ignores_update = ignores_earlier_update and has_stopped
        policy = observer.service["Spec"].get("UpdateConfig") or {}
        goal = Goal(
            timeout_seconds=rollout_timeout(),
            health_seconds=max(start_seconds, healthy_after(observer.service)),
            monitor_seconds=first_start_seconds(observer.service),
            delay_seconds=policy.get("Delay", 0) / SECOND,
            until_done=until_done,
            may_end=startup.may_end,
            fails_at_first_crash=startup.rolls_back and not policy.get("MaxFailureRatio"),
            listen_seconds=probe.timeouts.seconds,
            check_start_period=startup.check_start_period,
        )
        for warning in _wait(observer, goal, echo, StatusLine(name, show)):
            echo(f"warning: {name} {warning}")
        if observer.outlasts_pause:
            # Not earlier, because resuming overwrites the spec that Swarm would roll back to.
            update_spec(manager, f"/services/{name}", lambda _: None, even_unchanged=True)


def wait_old_version(
    manager: Engine, name: str, probe: PortProbe, goal: Goal, show: Callable[[str], None]
) -> list[str]:
    """Works like :func:`wait_converged` after a rollback, whose tasks ``probe`` has followed from
    their start. Returns a warning for each task that is not known to listen."""
    with busy() as work:
        observer = _Observer(manager, name, work, Startup(may_serve=True), probe)
        observer.ignores_update = True
        return _wait(observer, goal, lambda _: None, StatusLine(name, show))


def wait_restarted(
    manager: Engine, name: str, phones: Mapping[str, Host], *, ignores_earlier_update: bool = False
) -> None:
    """Works like :func:`wait_converged`, for a command that restarts services without Pulumi.

    Adds the lab's ``phones`` to the host cache, to read their health checks' results. A check
    that is hidden from Swarm does not run, because it may need a service that is restarted next.
    """
    host_cache.remember_all(phones)
    startup = Startup(runs_hidden_check=False)
    wait_converged(manager, name, ignores_earlier_update=ignores_earlier_update, startup=startup)


def _wait(
    observer: _Observer, goal: Goal, echo: Callable[[str], None], status: StatusLine
) -> list[str]:
    """Returns the warnings about tasks that are not known to listen."""
    name = observer.name
    verdict = Verdict()
    was_overdue = False
    while True:
        observer.startup.check()
        began = clock.now()
        seen = observer.observe(goal)
        if clock.now() - began >= STALLED_POLL_SECONDS:
            # Without a leader, Swarm has neither allocated nor scheduled a task.
            verdict = replace(
                verdict, unallocated_since=None, no_phone_since=None, stalled_since=None
            )
        if is_overdue(goal, verdict, seen) and not was_overdue:
            was_overdue = True
            notice = (
                f"{name}: is not healthy yet; `up` waits up to {goal.timeout_seconds:.0f} s more"
            )
            echo(notice + observer.failures.describe_check())
        if NO_ROOM in seen.progress.waiting:
            observer.startup.make_room()
        verdict = judge(goal, verdict, seen)
        succeeded = verdict.state is RolloutState.SUCCEEDED
        if goal.may_end and observer.finds_task_that_ended_well(seen, is_last_poll=succeeded):
            keep_ended(observer.manager, name)
            echo(f"{name}: has completed, and does not run again until you change it")
            return []
        has_run_ended = succeeded or verdict.state is RolloutState.CRASHED
        if has_run_ended and seen.progress.resting and seen.failures.errors:
            failed = replace(seen.progress, running=0)
            raise ServiceFailedError(f"{observer.failures.explain(failed)}\n{_FAILED_RUN}")
        if succeeded:
            observer.work.is_ready = seen.has_health_check or bool(seen.listeners.listening)
            return list(dict.fromkeys(seen.listeners.warnings))
        if verdict.state in FAILED:
            raise _failure(observer, verdict.state, seen)
        is_loading = verdict.state is RolloutState.LOADING
        status.update(
            replace(seen.progress, failed=observer.failures.errors),
            seen.at,
            closed_ports=seen.listeners.closed_ports if is_loading else "",
            has_check=observer.shows_health_check,
        )
        clock.sleep(_poll_seconds(verdict, seen))


def _poll_seconds(verdict: Verdict, seen: RolloutSample) -> float:
    if seen.at < 1:
        return 0.1
    if verdict.state is RolloutState.LOADING and seen.at > _SLOW_START_SECONDS:
        return PROBE_POLL_SECONDS
    return ROLLOUT_POLL_SECONDS


def _failure(observer: _Observer, state: RolloutState, seen: RolloutSample) -> ServiceFailedError:
    started = replace(seen.progress, running=seen.progress.running - seen.listeners.awaited)
    if state is RolloutState.NOT_LISTENING:
        return _not_listening(observer, started, seen.listeners.problem)
    if state is RolloutState.STALLED:
        return StalledError(observer.failures.explain(replace(started, stop_message=_STALLED)))
    reason = observer.failures.explain(seen.progress if seen.progress.stop_message else started)
    reason += _describe_down_phones(observer.manager, seen.progress)
    if state is RolloutState.UNALLOCATED:
        spec = observer.service["Spec"]
        cause = allocation.explain(observer.manager, spec, observer.startup.subnets)
        return UnallocatedError(f"{reason}\n{cause}")
    has_died = bool(observer.probe.ports) and bool(seen.failures.errors or seen.listeners.vanished)
    if not has_died and state is not RolloutState.CRASHED:
        return ServiceFailedError(reason)
    error = ServerCrashedError(reason)
    has_waited = state in (RolloutState.CRASHED, RolloutState.KEEPS_FAILING)
    has_run = not any(map(never_ran, seen.failures.errors))
    if has_waited and has_run and observer.probe.has_waited_in_vain:
        error.advice = _SKIP_ADVICE
    return error


def _not_listening(observer: _Observer, progress: Progress, problem: str) -> ServiceFailedError:
    error = ServerCrashedError(
        observer.failures.explain(replace(progress, stop_message=f"a task {problem}"))
    )
    error.advice = _LISTEN_ADVICE
    return error


def _describe_down_phones(manager: Engine, progress: Progress) -> str:
    """Names the phones that are down, because the scheduler's error only counts them."""
    if _UNAVAILABLE not in progress.waiting:
        return ""
    nodes = filter(has_joined, nodes_by_id(manager).values())
    return "".join(
        f"\n{phone} is down; if the service needs this phone, switch it on"
        for phone in sorted(name_of(node) for node in nodes if node["Status"]["State"] != "ready")
    )


class _Observer:
    def __init__(
        self, manager: Engine, name: str, work: Work, startup: Startup, probe: PortProbe
    ) -> None:
        self._started = clock.now()
        self.manager = manager
        self.name = name
        self.service = inspect_service(manager, name)
        self.failures = FailureRecord(manager=manager, name=name)
        self.startup = startup
        self.probe = probe
        self.ignores_update = False
        self.outlasts_pause = False
        self.work = work
        self._needed = NeededServers(manager, work, self.service["Spec"])
        self._task_starts: dict[str, float] = {}
        self._has_new_tasks = False
        if startup.may_serve:
            work.server, work.needs = self.service["Spec"], startup.needs
        self._is_check_hidden = bool(hidden_test(self.service["Spec"]["TaskTemplate"]))
        self._runs_check = self._is_check_hidden and startup.runs_hidden_check
        self._placed: frozenset[tuple[str, str]] = frozenset()

    def observe(self, goal: Goal) -> RolloutSample:
        """Polls the service once, and tells the run's other rollouts whether it keeps failing."""
        progress = progress_of(self.manager, self.name, ignores_update=self.ignores_update)
        self.failures.add(progress)
        self.outlasts_pause = self._is_paused_for_own_restart(progress)
        if self.outlasts_pause:
            progress = replace(progress, stop_message="")
        if progress.converged and self._runs_check:
            progress = self.failures.probe(progress)
        listeners = self.probe.observe(progress)
        now = clock.now() - self._started
        for key in (*progress.starting_tasks, *progress.running_tasks, *self.failures.errors):
            self._task_starts.setdefault(key, now)
        self._has_new_tasks |= progress.running < progress.desired
        seen = RolloutSample(
            at=now,
            progress=progress,
            failures=self.failures.summary(),
            listeners=listeners,
            idle_seconds=idle_seconds(self.work),
            has_new_tasks=self._has_new_tasks,
        )
        if goal.fails_at_first_crash and seen.failures.errors:
            seen = replace(
                seen,
                servers_ready_since=self._needed.ready_since() - self._started,
                failed_task_started=self._task_starts[[*self.failures.errors][-1]],
            )
        if listeners.problem:
            seconds = seconds_since_needed_server(self.work, self.service["Spec"])
            seen = replace(seen, seconds_since_other_server=seconds)
        if missing_addresses(seen.failures):
            seen = replace(seen, has_full_network=self._has_full_network)
        # Otherwise, two servers that do not listen would wait for each other.
        self.work.stuck = is_stuck(goal, seen) or bool(listeners.problem)
        # A task that exits with 0 before it is healthy has the state "running" for a moment.
        has_exited = any(lacks_process(progress.tasks[key]) for key in progress.running_tasks)
        if is_clean_start(goal, seen) and not has_exited:
            # Not earlier, because the manager may have the image only when the tasks run.
            return replace(seen, has_health_check=self._has_health_check)
        return seen

    def _is_paused_for_own_restart(self, progress: Progress) -> bool:
        """Swarm pauses an update at any early exit, but still restarts the task. It would leave
        further replicas at their old version."""
        if not progress.is_paused or not self.startup.rolls_back or progress.wanted > 1:
            return False
        return has_only_restarted_itself(progress, self.failures.summary())

    @property
    def shows_health_check(self) -> bool:
        """Whether the service has a health check, or one of its image has failed."""
        template = self.service["Spec"]["TaskTemplate"]
        return declares_health_check(template) or self.failures.has_failed_check

    @cached_property
    def _has_full_network(self) -> bool:
        return allocation.has_full_network(self.manager, self.service["Spec"])

    @cached_property
    def _has_health_check(self) -> bool:
        if self._is_check_hidden:
            return self._runs_check
        return has_health_check(self.manager, self.service)

    def finds_task_that_ended_well(self, seen: RolloutSample, *, is_last_poll: bool) -> bool:
        """Checks whether a task that was replaced since the last poll exited with 0. The last poll
        also checks running tasks that are not known to listen, because a busy phone reports an exit
        seconds late."""
        checks_all = is_last_poll and not seen.listeners.listening
        suspects = self._placed if checks_all else self._placed - seen.progress.placed
        self._placed = seen.progress.placed
        return any(has_ended_well(self.manager, *task) for task in suspects)
