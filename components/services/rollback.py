"""Resumes an update that Swarm has paused, or rolls a failed one back."""

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime

from components.base.polling import Deadline, poll, wait_until
from components.base.retries import attempts
from components.compose.build_names import name_of
from components.remote.engine_api import Engine, EngineError
from components.remote.ssh import PhoneError
from components.remote.swarm_api import CONFLICT_PAUSES, force_update, inspect_service, update_spec
from components.remote.swarm_objects import ServiceObject, ServiceSpec

from .job_runs import time_of
from .readiness.convergence import (
    IN_PROGRESS,
    Progress,
    first_start_seconds,
    retry_hint,
    update_state,
    without_update,
)
from .readiness.explanation import explain
from .readiness.failure_record import FailureRecord
from .readiness.health_checks import checked_tasks, hidden_test
from .readiness.port_probe import PortProbe
from .readiness.ports import AwaitedPorts
from .readiness.task_records import created_at, is_given_up, last_of_replicas, waits_for_unallocated
from .readiness.verdict import ROLLOUT_POLL_SECONDS, STEADY_AFTER_FAILURE_SECONDS, Goal
from .readiness.waiting import (
    ServiceFailedError,
    Startup,
    listen_timeout,
    listen_timeouts,
    progress_of,
    wait_old_version,
)
from .specs.docker_spec import image_of
from .specs.update_order import restore_written_order
from .volume_data import restore_advice

# A service that changed within this time was changed by this run.
FRESH_SECONDS = 20.0
# The compose file may configure a slow rollback.
ROLLBACK_TIMEOUT_SECONDS = 120.0
# Swarm begins to replace the tasks at once.
_REPLACE_TIMEOUT_SECONDS = 5.0
# What the states of an update mean if that update only restarts the old version.
_AS_ROLLBACK = {"completed": "rollback_completed", "paused": "rollback_paused"}
_FAILS_TOO = "the old version does not start either"
_ROLLBACK_ENDED = ("rollback_completed", "rollback_paused")


def resume(manager: Engine, name: str, *, as_seen: bool, rolls_back: bool) -> None:
    """Resumes an update that Swarm paused after a failure, because the cause may be fixed.

    If the caller plans a rollback (``rolls_back``), the update stays paused, because resuming it
    would overwrite the previous spec that Swarm rolls back to. Failed tasks that the restart policy
    no longer retries are restarted, unless this Pulumi run just started them. The flag ``as_seen``
    says that the caller already knows that Swarm rolled back the last update, so that is no error.

    Raises:
        PhoneError: the last update was rolled back, so the old version runs instead of the new one.
    """
    service = inspect_service(manager, name)
    state = update_state(service)
    if state == "paused" and rolls_back and not as_seen and _can_roll_back(service):
        return
    if state == "paused" or (as_seen and state in _ROLLBACK_ENDED):
        # Resending the same spec does not restart a task that its restart policy has given up.
        last = last_of_replicas(service["Spec"], checked_tasks(manager, name))
        change = restart_tasks if any(map(is_given_up, last)) else restore_written_order
        update_spec(manager, f"/services/{name}", change, even_unchanged=True)
    elif state in _ROLLBACK_ENDED:
        raise PhoneError(explain(name, progress_of(manager, name), []))
    elif progress_of(manager, name).given_up and _age(manager, service) > FRESH_SECONDS:
        update_spec(manager, f"/services/{name}", restart_tasks)


def restart_tasks(spec: ServiceSpec) -> None:
    """Changes a running spec so that Swarm replaces all tasks, in the order of its file."""
    restore_written_order(spec)
    force_update(spec)


def _age(manager: Engine, service: ServiceObject) -> float:
    return time_of(manager) - datetime.fromisoformat(service["UpdatedAt"]).timestamp()


def roll_back(
    manager: Engine,
    name: str,
    *,
    has_crashed: bool = False,
    is_unallocated: bool = False,
    may_have_new_data: bool = True,
    ports: AwaitedPorts | None = None,
    show: Callable[[str], None] = lambda _: None,
) -> str:
    """Rolls back a failed update. Returns a message; empty if nothing was rolled back.

    If Swarm has already started a rollback (``failure_action``), this only waits for it.
    ``has_crashed`` says that the failure was a :class:`ServerCrashedError`, and ``is_unallocated``
    that it was an :class:`UnallocatedError`. The old version must listen on ``ports``, unless its
    image has a health check. ``show`` receives status lines. The message advises a backup only
    if the service ``may_have_new_data``.
    """
    _start_rollback(manager, name, has_crashed=has_crashed)
    if update_state(inspect_service(manager, name)) not in (*_ROLLBACK_ENDED, "rollback_started"):
        return ""
    is_forced = is_unallocated and _pass_unallocated_tasks(manager, name)
    if not ports or not listen_timeout():
        ports = AwaitedPorts()
    # Nothing is left to roll back to, so an old version that does not listen is only reported.
    ports = replace(ports, is_required=False)
    probe = PortProbe(manager, ports, listen_timeouts(Startup(rolls_back=True)))

    def state_of(service: ServiceObject) -> str:
        state = update_state(service)
        return _AS_ROLLBACK.get(state, "rollback_started") if is_forced else state

    def has_settled() -> bool:
        if ports:
            probe.observe(progress_of(manager, name))
        return state_of(inspect_service(manager, name)) != "rollback_started"

    wait_until(has_settled, ROLLBACK_TIMEOUT_SECONDS, every=0.5)
    service = inspect_service(manager, name)
    state = state_of(service)
    progress, has_failed = _await_old_version(manager, name, state)
    advice = f"\n{restore_advice(service['Spec'])}" if may_have_new_data else ""
    if progress.runs_everywhere:
        if problem := _watch_old_version(manager, service, progress, probe, show):
            return problem + advice
        build = name_of(image_of(service["Spec"]))
        return f"the old version runs again{f', {build}' if build else ''}; {retry_hint()}"
    if has_failed or progress.given_up or state == "rollback_paused":
        return _describe(manager, name, progress, _FAILS_TOO) + advice
    # The listed failures are from before the rollback.
    progress = replace(progress, failed={})
    if state == "rollback_completed":
        return _describe(manager, name, progress, "the old version has not fully started")
    reason = _describe(manager, name, progress, "Swarm is still rolling back to the old version")
    return reason + advice


def _start_rollback(manager: Engine, name: str, *, has_crashed: bool) -> None:
    """Retries after a conflict, because Swarm may pause or complete the update at this moment."""
    for is_last in attempts(CONFLICT_PAUSES):
        service = inspect_service(manager, name)
        if not _needs_rollback(service, has_crashed=has_crashed):
            return
        version = service["Version"]["Index"]
        try:
            manager.post(
                f"/services/{name}/update", service["Spec"], version=version, rollback="previous"
            )
            return
        except EngineError as error:
            if "out of sequence" not in error.reason or is_last:
                raise


def _pass_unallocated_tasks(manager: Engine, name: str) -> bool:
    """Restarts the old version if it waits for a task in the state ``new``, and returns whether it
    has. No phone reports such a task's end, so Swarm would leave the service down for a minute."""

    def is_held_up() -> bool:
        return waits_for_unallocated([*progress_of(manager, name).tasks.values()])

    if not wait_until(is_held_up, _REPLACE_TIMEOUT_SECONDS, every=ROLLOUT_POLL_SECONDS):
        return False
    update_spec(manager, f"/services/{name}", force_update)
    return True


def _needs_rollback(service: ServiceObject, *, has_crashed: bool) -> bool:
    state = update_state(service)
    if state in IN_PROGRESS:
        return bool(service.get("PreviousSpec"))
    if state != "completed" or not _can_roll_back(service):
        return False
    # Swarm completes an update regardless of a late crash, or a health check hidden from it.
    return has_crashed or bool(hidden_test(service["Spec"]["TaskTemplate"]))


def _await_old_version(manager: Engine, name: str, state: str) -> tuple[Progress, bool]:
    """Returns the progress at the end of the wait, and whether a task has failed during it.

    The rollback's ``state`` does not show whether the old version runs. If the failed task was not
    restarted, Swarm has none to replace, and completes the rollback before it starts one. After it
    has paused a rollback, Swarm still restarts tasks, so a second try may succeed.
    """
    is_completed = state == "rollback_completed"
    first = progress = progress_of(manager, name, ignores_update=True)
    if is_completed and first.runs_everywhere:
        return first, False
    # Any other rollback has had its time, and its first failure if it is paused.
    seconds = ROLLBACK_TIMEOUT_SECONDS if is_completed else STEADY_AFTER_FAILURE_SECONDS
    tolerated_failures = 1 if is_completed else 0
    failed: set[str] = set()
    settled = Deadline(STEADY_AFTER_FAILURE_SECONDS)
    for _ in poll(seconds, every=ROLLOUT_POLL_SECONDS):
        progress = progress_of(manager, name, ignores_update=True)
        failed |= progress.failed.keys() - first.failed.keys()
        if not progress.runs_everywhere and not progress.waiting:
            settled.restart()
        if settled.expired or progress.given_up or len(failed) > tolerated_failures:
            break
    return progress, bool(failed)


def _watch_old_version(
    manager: Engine,
    service: ServiceObject,
    progress: Progress,
    probe: PortProbe,
    show: Callable[[str], None],
) -> str:
    """Demands of the old version what a new one must show, beyond the running tasks that Swarm
    reports. Returns what it lacks; empty if it has started."""
    name = service["Spec"]["Name"]
    began = service.get("UpdateStatus", {}).get("StartedAt", "").rstrip("Z")
    is_restarted = any(created_at(progress.tasks[key]) >= began for key in progress.running_tasks)
    monitor_seconds = first_start_seconds(without_update(service)) if is_restarted else 0.0
    if not (probe.ports or monitor_seconds or hidden_test(service["Spec"]["TaskTemplate"])):
        return ""
    goal = Goal(
        timeout_seconds=ROLLBACK_TIMEOUT_SECONDS + monitor_seconds,
        monitor_seconds=monitor_seconds,
        fails_at_first_crash=True,
    )
    try:
        warnings = wait_old_version(manager, name, probe, goal, show)
    except ServiceFailedError as error:
        return f"{_FAILS_TOO}: {error}"
    return "\n".join(f"{name}: the old version {warning}" for warning in warnings)


def _describe(manager: Engine, name: str, progress: Progress, message: str) -> str:
    progress = replace(progress, stop_message=message)
    failures = FailureRecord(manager=manager, name=name)
    failures.add(progress)
    return failures.explain(progress)


def _can_roll_back(service: ServiceObject) -> bool:
    """Returns whether the last update has replaced the tasks, as it also does for new ports."""
    before, spec = service.get("PreviousSpec"), service["Spec"]
    if not before:
        return False
    has_new_ports = before.get("EndpointSpec") != spec.get("EndpointSpec")
    return has_new_ports or before["TaskTemplate"] != spec["TaskTemplate"]
