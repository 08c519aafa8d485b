"""Finds out since when the servers that a failing service may need have been ready.

A service often fails until its database is ready, so only a later failure shows that it is faulty.
The end of the database's rollout does not tell: without a health check or a published port, that
rollout ends as soon as the database's process exists.
"""

from collections.abc import Collection
from functools import cached_property

from components.base.polling import clock
from components.remote.engine_api import Engine
from components.remote.host_cache import engine_of_node
from components.remote.ssh import PhoneError
from components.remote.swarm_objects import ServiceSpec
from components.services.activity import (
    StartedServer,
    Work,
    is_needed_server_starting,
    started_servers,
)
from components.services.sending import wants_tasks

from . import port_probe
from .ports import ContainerPort
from .startup_dependencies import is_ready_for, may_need
from .task_records import container_id
from .verdict import QUIET_SECONDS

_PROBE_POLL_SECONDS = 2.0


class NeededServers:
    """Follows the servers that the service with ``spec`` may need, during its rollout ``work``.
    All times are those of ``clock``."""

    def __init__(self, manager: Engine, work: Work, spec: ServiceSpec) -> None:
        self._manager, self._work, self._spec = manager, work, spec
        self._began = clock.now()
        # These two are by the server's name.
        self._ready_at: dict[str, float] = {}
        self._due: dict[str, float] = {}

    def ready_since(self) -> float:
        """Returns when the last of the servers became ready: now if one is not, and minus infinity
        if this run starts none. It may ask phones, so call it only after a failure."""
        if is_needed_server_starting(self._work, self._spec):
            return clock.now()
        times = [self._ready_time(server) for server in started_servers(self._spec)]
        if self._has_stopped_server:
            # Its rollout may begin a moment after this one, or only after this one has ended.
            times.append(self._began)
        return max(times, default=float("-inf"))

    @cached_property
    def _has_stopped_server(self) -> bool:
        specs = (service["Spec"] for service in self._manager.get("/services"))
        return any(
            not wants_tasks(other) and may_need(self._spec, other)
            for other in specs
            if "ContainerSpec" in other["TaskTemplate"] and other["Name"] != self._spec["Name"]
        )

    def _ready_time(self, server: StartedServer) -> float:
        if server.is_ready:
            return server.ended
        name, latest = server.spec["Name"], server.ended + QUIET_SECONDS
        if name not in self._ready_at and self._due.get(name, 0.0) <= clock.now() < latest:
            if self._is_ready(server.spec):
                self._ready_at[name] = clock.now()
            self._due[name] = clock.now() + _PROBE_POLL_SECONDS
        return self._ready_at.get(name, min(clock.now(), latest))

    def _is_ready(self, server: ServiceSpec) -> bool:
        task = port_probe.oldest_task(self._manager, server["Name"])
        if task is None:
            # A one-time task has ended. A server that has crashed comes back.
            return not self._is_restarting(server["Name"])
        node, container = task.get("NodeID", ""), container_id(task)
        try:
            report = port_probe.read_sockets(self._manager, node, [task]).get(container)
            with engine_of_node(self._manager, node) as phone:
                config = phone.get(f"/containers/{container}/json")["Config"]
        except PhoneError:
            return False
        exposed = _tcp_ports(config.get("ExposedPorts") or ())
        return bool(report) and is_ready_for(self._spec, server, report.reachable_ports, exposed)

    def _is_restarting(self, name: str) -> bool:
        tasks = self._manager.get("/tasks", filters={"service": [name]})
        return any(
            task["DesiredState"] in ("ready", "running") and task["Status"]["State"] != "complete"
            for task in tasks
        )


def _tcp_ports(exposed: Collection[str]) -> frozenset[ContainerPort]:
    """Parses keys such as ``5432/tcp``."""
    numbers = (key.removesuffix("/tcp") for key in exposed)
    return frozenset(ContainerPort(int(number)) for number in numbers if number.isdecimal())
