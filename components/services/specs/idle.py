"""Services that `up` deploys without a task: stopped ones, and scheduled jobs. Does no I/O."""

from collections.abc import Iterable
from dataclasses import replace

from components.compose import Service, StackSpec, cron
from components.compose.identifiers import (
    GUARDED_LABEL,
    NEEDS_LABEL,
    NOWHERE,
    OWNER_STOPPED_LABEL,
    SCHEDULE_LABEL,
    TIMEOUT_LABEL,
    TIMETABLE_LABEL,
    TIMEZONE_LABEL,
)
from components.compose.units import SECOND

# A service whose health Swarm does not check counts as ready after this time.
_WARM_UP_SECONDS = 30


def with_needs(service: Service, stack: StackSpec, outside: Iterable[str]) -> Service:
    """Labels a job with its dependencies, each as ``SERVICE:done``, or with the seconds for which
    it must have run. ``outside`` are those in other stacks, by their names in Swarm."""
    if not service.schedule or service.stopped:
        return service
    needs = [f"{name}:{_WARM_UP_SECONDS}" for name in outside]
    for other in (stack.services[key] for key in service.depends_on):
        # The helpers that fill a compose file's folders matter only during `up`.
        if other.replicas and other.as_compose == service.as_compose:
            until = "done" if other.name in service.depends_on_done else _warm_up_seconds(other)
            needs.append(f"{stack.name}_{other.name}:{until}")
    labels = {NEEDS_LABEL: " ".join(sorted(needs))} if needs else {}
    return replace(service, labels={**service.labels, **labels})


def _warm_up_seconds(service: Service) -> int:
    check = service.healthcheck
    if not check or not check.test:
        return _WARM_UP_SECONDS
    # A check that only `up` runs begins with NONE. Its start period includes all its retries.
    allowed = (check.start_period or 0) // SECOND
    return max(allowed, _WARM_UP_SECONDS) if check.test[0] == "NONE" else 0


def as_deployed(service: Service) -> Service:
    """Returns the service with the replicas, labels and constraints that Swarm gets."""
    if service.stopped:
        return _stopped(service)
    if schedule := service.schedule:
        labels = {
            SCHEDULE_LABEL: schedule.cron,
            TIMEZONE_LABEL: schedule.zone,
            TIMETABLE_LABEL: cron.timetable(schedule.cron),
        }
        if schedule.timeout:
            labels[TIMEOUT_LABEL] = f"{schedule.timeout // SECOND}s"
        if service.guard_port and service.pinned_volumes:
            labels[GUARDED_LABEL] = "true"
        return replace(service, labels={**service.labels, **labels}, replicas=0)
    return service


def _stopped(service: Service) -> Service:
    placement = service.placement
    # The leader may be starting a run of a job just now.
    if service.schedule or service.mode.startswith("global"):
        placement = replace(placement, constraints=(*placement.constraints, NOWHERE))
    labels = {**service.labels, OWNER_STOPPED_LABEL: "true"}
    return replace(service, labels=labels, replicas=0, placement=placement)
