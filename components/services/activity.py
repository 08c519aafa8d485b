"""Tracks the operations in progress in this Pulumi run. A rollout tolerates task failures while
other operations continue, because its service may fail until its dependencies run."""

from collections.abc import Generator
from contextlib import contextmanager
from dataclasses import dataclass

from components.project.polling import clock
from components.remote.swarm_objects import ServiceSpec
from components.run import shared

from .startup_dependencies import may_need


@dataclass(eq=False, kw_only=True)
class Work:
    """A running rollout or image transfer. ``stuck`` marks a rollout whose tasks keep failing.
    ``server`` is the spec of a starting service that others may connect to, as to a database."""

    stuck: bool = False
    server: ServiceSpec | None = None


class _Activity:
    """The operations in progress in this Pulumi run, and the monotonic time when one last ended."""

    def __init__(self) -> None:
        self.work: set[Work] = set()
        self.work_ended = float("-inf")
        self.started_servers: list[tuple[ServiceSpec, float]] = []


@contextmanager
def busy() -> Generator[Work]:
    """Registers the ``with`` block as work in progress, for :func:`idle_seconds`."""
    activity, work = shared(_Activity), Work()
    activity.work.add(work)
    try:
        yield work
    finally:
        activity.work.discard(work)
        if not work.stuck:
            activity.work_ended = clock.now()
            if work.server:
                activity.started_servers.append((work.server, clock.now()))


def idle_seconds(work: Work) -> float:
    """Returns the seconds since any operation but ``work`` was in progress; infinite if never."""
    activity = shared(_Activity)
    if any(other is not work and not other.stuck for other in list(activity.work)):
        return 0.0
    return clock.now() - activity.work_ended


def seconds_since_needed_server(work: Work, spec: ServiceSpec) -> float:
    """Works like :func:`idle_seconds`, but only for what a service with ``spec`` may need."""
    activity = shared(_Activity)
    for other in list(activity.work):
        if other is work or other.stuck:
            continue
        # A database may still wait for its image or its files.
        if other.server is None or may_need(spec, other.server):
            return 0.0
    ends = [end for server, end in list(activity.started_servers) if may_need(spec, server)]
    return clock.now() - max(ends, default=float("-inf"))
