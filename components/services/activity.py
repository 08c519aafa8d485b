"""Tracks the operations in progress in this Pulumi run. A rollout tolerates task failures while
other operations continue, because its service may fail until its dependencies run."""

from collections.abc import Collection, Generator
from contextlib import contextmanager
from dataclasses import dataclass

from components.base.polling import clock
from components.remote.swarm_objects import ServiceSpec
from components.run import shared

from .readiness.startup_dependencies import may_need


@dataclass(eq=False, kw_only=True)
class Work:
    """A running rollout or image transfer. ``stuck`` marks a rollout whose tasks keep failing.
    ``server`` is the spec of a starting service that others may connect to, as to a database.
    ``is_ready`` says that the server has passed its health check, or listens on its ports.
    ``needs`` names the services that it depends on."""

    stuck: bool = False
    server: ServiceSpec | None = None
    is_ready: bool = False
    needs: Collection[str] = ()


@dataclass(frozen=True, kw_only=True)
class StartedServer:
    """The server of a :class:`Work` that has ``ended`` at this monotonic time."""

    spec: ServiceSpec
    ended: float
    is_ready: bool
    needs: Collection[str] = ()


class _Activity:
    """The operations in progress in this Pulumi run, and the monotonic time when one last ended."""

    def __init__(self) -> None:
        self.work: set[Work] = set()
        self.work_ended = float("-inf")
        self.started_servers: list[StartedServer] = []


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
                server = StartedServer(
                    spec=work.server, ended=clock.now(), is_ready=work.is_ready, needs=work.needs
                )
                activity.started_servers.append(server)


def idle_seconds(work: Work) -> float:
    """Returns the seconds since any operation but ``work`` was in progress; infinite if never."""
    activity = shared(_Activity)
    if any(other is not work and not other.stuck for other in list(activity.work)):
        return 0.0
    return clock.now() - activity.work_ended


def seconds_since_needed_server(work: Work, spec: ServiceSpec) -> float:
    """Works like :func:`idle_seconds`, but only for what a service with ``spec`` may need."""
    if is_needed_server_starting(work, spec):
        return 0.0
    ends = [server.ended for server in started_servers(spec)]
    return clock.now() - max(ends, default=float("-inf"))


def is_needed_server_starting(work: Work, spec: ServiceSpec) -> bool:
    """Returns whether any operation but ``work`` starts what a service with ``spec`` may need."""
    others = [other for other in list(shared(_Activity).work) if other is not work]
    # Without a server, the operation may send a database's image or files.
    return any(
        other.server is None or may_need(spec, other.server, other.needs)
        for other in others
        if not other.stuck
    )


def started_servers(spec: ServiceSpec) -> list[StartedServer]:
    """Returns the servers that this run has started, and a service with ``spec`` may need."""
    servers = list(shared(_Activity).started_servers)
    return [server for server in servers if may_need(spec, server.spec, server.needs)]
