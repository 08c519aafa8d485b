"""Decides which services are missing, lack tasks or keep restarting. Does no I/O."""

import math
from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace

from cloudlet.operations.problems import Problem
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import failed_tasks, one_off_place
from cloudlet.operations.services.foreign import is_foreign
from cloudlet.operations.services.running import SwarmService, SwarmSnapshot
from components.compose import Placement
from components.compose.identifiers import ARCHITECTURE_LABEL
from components.placement.constraints import Node, candidates
from components.project.hints import hint
from components.project.own_program import is_in_code
from components.project.program_terms import lab_source
from components.services.readiness.listening import LISTEN_TIMEOUT_SECONDS
from components.storage.downgrades.image_history import contrast, is_same_image
from components.storage.unfinished.decision import (
    Action,
    Resume,
    RollOut,
    StayHandedOver,
    StayHeld,
    decide,
)
from components.storage.unfinished.snapshot import Snapshot

EARLY_EXIT = "exit code 0, although the service should keep running"
_ELSEWHERE = "where you made it, because cloudlet did not deploy it"
# Swarm prepares the next task within this time after a task has ended.
_SUCCESSOR_SECONDS = 45
# Swarm watches a task for five seconds before it completes a rollback, and restarts it after five.
_ROLLBACK_LAG_SECONDS = 10
# Swarm reports a rollback until the next update, which may be months later. The phones forget their
# oldest failures, so the first known one may be hours after the true first.
_ROLLBACK_BLAME_SECONDS = 24 * 3600
_RUN_ONCE = 'If it should run only once, write restart: "no" or restart: on-failure'


@dataclass(frozen=True, kw_only=True)
class TaskFailure:
    """A task that failed ``ago`` seconds ago, at the time ``at``, by its phone's clock.

    Only an ``EARLY_EXIT`` of a replicated service has its replica's ``slot``.
    """

    service_id: str
    phone: str
    at: float
    ago: float
    error: str
    slot: int = 0


def of_services(
    running: SwarmSnapshot,
    recorded: RecordedState,
    failures: Sequence[TaskFailure] = (),
    off: Collection[str] = (),
) -> Iterator[Problem]:
    """Yields at most one problem for each service, such as missing tasks or a crash loop.
    ``off`` has the phones that seem to be off, which the managers may not have noticed yet."""
    for name in missing(running, recorded):
        text = f"{name} is missing in the swarm; `{hint('refresh up')}` recreates it"
        yield Problem(kind="service-missing", subject=name, message=text)
    unfinished = decide(Snapshot.of(running.service_objects))
    for service in running.services:
        if service.scheduled or service.one_off_of:
            continue
        # Failures before the last change were those of a different version.
        recent_failures = [
            failure
            for failure in failures
            if failure.service_id == service.id and failure.at >= service.changed
        ]
        recent_failures.sort(key=lambda failure: failure.at)
        judged = _without_stale_rollback(service, running, recent_failures)
        if fault := _stranded(service, running, off) or _fault(
            judged, running, recorded, recent_failures, unfinished
        ):
            yield Problem(kind=fault[0], subject=service.name, message=f"{service.name} {fault[1]}")
        elif text := _changed_image(service, running, recorded):
            yield Problem(kind="service-image-changed", subject=service.name, message=text)
        elif not service.job and service.wanted > recorded.replicas.get(service.name, math.inf):
            text = (
                f"{service.name} was scaled up from {recorded.replicas[service.name]} to "
                f"{service.wanted} tasks; `{hint('refresh up')}` scales it back. To keep the "
                "tasks, first write their number into deploy.replicas"
            )
            yield Problem(kind="service-scaled-up", subject=service.name, message=text)


def missing(running: SwarmSnapshot, recorded: RecordedState) -> list[str]:
    """Returns the services of the last `up` that the swarm lacks."""
    return sorted(recorded.stacks.keys() - {service.name for service in running.services})


def of_stacks(
    stacks: Collection[str], running: SwarmSnapshot, recorded: RecordedState
) -> Iterator[Problem]:
    """Yields a problem for each configured Docker stack that `up` has not deployed yet."""
    known = {*recorded.stacks.values(), *(service.stack for service in running.services)}
    for name in sorted(set(stacks) - known):
        text = f"the stack {name} is in {lab_source()}, but does not run; `{hint('up')}` starts it"
        yield Problem(kind="stack-missing", subject=name, message=text)


def keeps_restarting(failures: Sequence[TaskFailure], tasks: int) -> bool:
    """Returns whether a service is in a crash loop. ``failures`` are sorted by time.

    Many services fail a few times while their database starts. Such a service counts as healthy
    once it has run for twice as long as it did between its failures.
    """
    tasks = max(tasks, 1)
    if len(failures) < tasks + 2:
        return False
    pause = min(failures[last].at - failures[last - tasks].at for last in (-1, -2))
    return failures[-1].ago <= 2 * pause


def _changed_image(service: SwarmService, running: SwarmSnapshot, recorded: RecordedState) -> str:
    if service.name not in recorded.versions:
        return ""
    sent = recorded.versions[service.name].reference()
    images = [task.image for task in running.of(service.name) if task.image]
    if not images or any(is_same_image(image, sent) for image in images):
        return ""
    runs, deployed = contrast(images[0], sent)
    keep = f"`{hint('update', app=service.stack, keep=True)}` keeps it"
    if is_in_code(service.stack):
        keep = "to keep it, write its tag into the Stack's file"
    return (
        f"{service.name} runs {runs}, but the last `up` gave it {deployed}; {keep}. "
        f"`{hint('refresh up')}` changes it back, unless that version is older than the stack's "
        "data"
    )


def _stranded(
    service: SwarmService, running: SwarmSnapshot, off: Collection[str]
) -> tuple[str, str] | None:
    """Describes the tasks that the managers still count on, although their phone is off."""
    down = {node.id for node in running.nodes if node.state == "down"}
    tasks = [task for task in running.of(service.name) if task.node not in down]
    lost = [phone for task in tasks if (phone := running.phone_of(task)) in off]
    if not lost:
        return None
    share = "its only task" if len(tasks) == 1 else f"{len(lost)} of {len(tasks)} tasks"
    data = " and its data" if service.local_volumes else ""
    phones = sorted({*lost})
    verb = "does" if len(phones) == 1 else "do"
    return (
        "service-lacks-tasks",
        f"has {share}{data} on {' and '.join(phones)}, which {verb} not answer",
    )


def _needed_phones_that_are_down(service: SwarmService, running: SwarmSnapshot) -> list[str]:
    """Returns the phones that fit a waiting task's constraints, if all of them are down. Swarm's
    own reason names no phone, and may be empty."""
    if not any(task.state == "pending" for task in running.of(service.name)):
        return []
    nodes = [
        Node(
            name=node.phone or node.hostname,
            role=node.role,
            labels=node.labels,
            availability=node.availability,
            architecture=node.labels.get(ARCHITECTURE_LABEL, ""),
            facts={"node.id": node.id, "node.hostname": node.hostname},
        )
        for node in running.nodes
    ]
    fitting = candidates(Placement(constraints=tuple(service.constraints)), nodes) or ()
    names = {node.name for node in fitting}
    alive = {node.phone or node.hostname for node in running.nodes if node.state != "down"}
    return [] if names & alive else sorted(names)


def _is_last_run(failure: TaskFailure, service: SwarmService, running: SwarmSnapshot) -> bool:
    """Returns whether a waiting task has replaced the failed one."""
    waiting = (task.since for task in running.of(service.name) if task.state != "running")
    return any(since - failure.at < _SUCCESSOR_SECONDS for since in waiting)


def _fault(
    service: SwarmService,
    running: SwarmSnapshot,
    recorded: RecordedState,
    failures: Sequence[TaskFailure],
    unfinished: Sequence[Action],
) -> tuple[str, str] | None:
    """Returns the kind and the description of the service's problem, if it has one."""
    if not service.is_stopped and (text := _handover(service, unfinished)):
        return "service-scaled-down", text
    if service.waiting and one_off_place.has_writer(service.name, running):
        return "service-lacks-tasks", "waits until the command of `run` on its data has ended"
    if loop := _crash_loop(service, failures):
        last = loop[-1]
        error = failed_tasks.explain(last.error, service.name, running)
        count = "1 task failed," if len(loop) == 1 else f"{len(loop)} tasks failed, the last one"
        text = (
            f"keeps restarting: {count} on {last.phone} with: {error}; {_remedy(service, recorded)}"
        )
        return "service-restarts", f"{text}. {_RUN_ONCE}" if last.error == EARLY_EXIT else text
    deployed_replicas = recorded.replicas.get(service.name, 0)
    if service.wanted < deployed_replicas and not service.job and not service.is_kept_ended:
        return "service-scaled-down", _why_scaled_down(service, deployed_replicas, unfinished)
    if service.resting and failures and _is_last_run(failures[-1], service, running):
        error = failed_tasks.explain(failures[-1].error, service.name, running)
        return "job-failed", (
            f"waits for its restart after it failed: {error}; {_remedy(service, recorded)}"
        )
    if _has_its_tasks(service):
        return None
    reason = _why_no_phone_fits(service, running, recorded)
    if not reason:
        reason = _why_a_task_does_not_run(service, running, recorded, failures)
    return "service-lacks-tasks", f"runs {service.running} of {service.wanted} tasks: {reason}"


def _handover(service: SwarmService, unfinished: Sequence[Action]) -> str:
    for action in unfinished:
        if isinstance(action, Resume | StayHandedOver) and action.service == service.name:
            obstacle = f", and {action.reason}" if isinstance(action, StayHandedOver) else ""
            return (
                f"was stopped for a handover by an `up` that did not succeed{obstacle}; run "
                f"`{hint('up')}` again, with the corrected or the old files"
            )
    return ""


def _why_scaled_down(service: SwarmService, deployed: int, unfinished: Sequence[Action]) -> str:
    repair = hint("refresh up")
    for action in (one for one in unfinished if isinstance(one, RollOut | StayHeld)):
        if action.service == service.name and action.reason:
            return f"is stopped, because {action.reason}; if no command is running, run `{repair}`"
    return f"was scaled down from {deployed} to {service.wanted} tasks; `{repair}` scales it back"


def _without_stale_rollback(
    service: SwarmService, running: SwarmSnapshot, failures: Sequence[TaskFailure]
) -> SwarmService:
    """Disregards the service's rollback, unless a task has failed soon after it."""
    times = [failure.at for failure in failures]
    times += [task.since for task in running.failed_of(service.name)]
    if any(0 <= time - service.changed <= _ROLLBACK_BLAME_SECONDS for time in times):
        return service
    return replace(service, is_rolled_back=False)


def _crash_loop(service: SwarmService, failures: Sequence[TaskFailure]) -> Sequence[TaskFailure]:
    """Returns the failures of the service's crash loop; empty if it is in none."""
    if service.given_up or service.ended:
        return ()
    errors = [failure for failure in failures if failure.error != EARLY_EXIT]
    if keeps_restarting(errors, service.wanted) or _fails_since_rollback(service, errors):
        return errors
    # An exit with 0 may be intended, so it adds up only with those of the same replica.
    by_replica: dict[int | str, list[TaskFailure]] = {}
    for failure in failures:
        if failure.error == EARLY_EXIT:
            by_replica.setdefault(failure.slot or failure.phone, []).append(failure)
    return next((exits for exits in by_replica.values() if keeps_restarting(exits, 1)), ())


def _fails_since_rollback(service: SwarmService, failures: Sequence[TaskFailure]) -> bool:
    """Returns whether the old version has died during its start, and has not run for twice as long
    since. It may be unable to read its data, so one failure is enough."""
    if not service.is_rolled_back or not failures:
        return False
    lifetime = failures[0].at - service.changed
    if lifetime > LISTEN_TIMEOUT_SECONDS:
        return False
    return failures[-1].ago <= 2 * lifetime + _ROLLBACK_LAG_SECONDS


def _has_its_tasks(service: SwarmService) -> bool:
    if service.running >= service.wanted:
        return True
    # A job may run fewer tasks at a time than its total.
    return service.job and service.running > service.ended


def _why_no_phone_fits(
    service: SwarmService, running: SwarmSnapshot, recorded: RecordedState
) -> str:
    """Returns why Swarm cannot place a task, and what to do; empty if no task waits for a phone."""
    deployed_replicas = recorded.replicas.get(service.name, 0)
    # Swarm's error names only the guard port, which blocks a second writer of the volume.
    is_kept_off_volume = service.writes_volume and "already in use" in service.waiting
    if is_kept_off_volume and 0 < deployed_replicas < service.wanted:
        return (
            f"somebody scaled it up from {deployed_replicas}, but a volume has only one writer; "
            f"`{hint('refresh up')}` scales it back"
        )
    if phones := _needed_phones_that_are_down(service, running):
        names = " or ".join(phones)
        needs = f"its data is on {names}" if service.local_volumes else f"it needs {names}"
        return (
            f"no phone can take a task: {needs}, which is down. The task starts when that phone "
            "is back"
        )
    if service.waiting:
        how = _ELSEWHERE if is_foreign(service, recorded) else f"and run `{hint('refresh up')}`"
        return (
            f"no phone can take a task: {service.waiting}; start the phone that it needs, or "
            f"change its placement or resources {how}"
        )
    return ""


def _why_a_task_does_not_run(
    service: SwarmService,
    running: SwarmSnapshot,
    recorded: RecordedState,
    failures: Sequence[TaskFailure],
) -> str:
    """Returns why a task does not run although it has got a phone, and what to do."""
    error = service.error
    if not error and failures:
        error = failures[-1].error
    error = failed_tasks.explain(error, service.name, running)
    if service.given_up:
        # A task that lost its phone has ended without an error.
        end = f"failed with: {error}; {_logs_advice(service)}" if error else "was stopped"
        restart = hint("restart", service=service.name)
        text = f"its last task {end}. Swarm does not start it again, but `{restart}` does"
        if _follows_failed_update(service) and not is_foreign(service, recorded):
            return f"{text}. {_rollback_advice(service)}"
        return text
    if error:
        return f"its last task failed with: {error}; {_remedy(service, recorded)}"
    states = sorted({task.state for task in running.of(service.name) if task.state != "running"})
    if "new" in states:
        return (
            "Swarm has not allocated a task's addresses or ports. If this does not change, look "
            "for a full subnet, or for a network without a driver in `docker network ls`, whose "
            "subnet is taken"
        )
    detail = f"a task is in the state {' or '.join(states)}; " if states else ""
    # An old version that is only slow is no reason to restore.
    remedy = _remedy(replace(service, is_rolled_back=False), recorded)
    return f"{detail}if this does not change, {remedy}"


def _remedy(service: SwarmService, recorded: RecordedState) -> str:
    """Returns what to do about a service whose tasks fail."""
    logs = _logs_advice(service)
    if is_foreign(service, recorded):
        return f"{logs}. Remove the cause {_ELSEWHERE}"
    if _follows_failed_update(service):
        return f"{logs}. {_rollback_advice(service)}"
    return f"{logs}. Remove the cause, and run `{hint('refresh up')}`"


def _follows_failed_update(service: SwarmService) -> bool:
    return service.rollback_failed or service.is_rolled_back


def _rollback_advice(service: SwarmService) -> str:
    # A plain `up` would send the failed version again.
    restore = hint("restore", file="<file>", volumes=service.stack)
    outcome = "did not start either" if service.rollback_failed else "fails too"
    return (
        f"Its last update failed, and the old version {outcome}, perhaps "
        "because the new one has changed the data. If you have a backup from before the "
        f"update, `{restore}` brings the old data back. Or correct the new version, and run "
        f"`{hint('up')}`"
    )


def _logs_advice(service: SwarmService) -> str:
    return f"`{hint('logs', service=service.name)}` shows what it prints"
