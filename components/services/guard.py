"""Lets a new task start on local data only after the old task has ended. Pure.

When a phone returns to the wifi, Swarm stops the old task and starts the new one at the same time.
But Swarm never gives one port of a phone to two tasks. So the guard is a port on which nothing
listens; docs/decisions/13-one-writer.md compares other guards.
"""

from __future__ import annotations

import zlib
from collections.abc import Container, Iterable, Iterator, Mapping
from dataclasses import replace

from components.compose import Service, StackSpec, storage
from components.compose.names import GUARD_PORTS, OFF, ONE_WRITER_LABEL

PORTS = GUARD_PORTS


def guarded(stacks: Mapping[str, StackSpec], reserved: Iterable[int] = ()) -> dict[str, StackSpec]:
    """The stacks with a guard for each service that needs one; call it after
    :func:`routing.routed`. No guard gets one of the ``reserved`` ports."""
    services = {
        f"{stack.name}_{key}": service
        for stack in stacks.values()
        for key, service in stack.services.items()
    }
    taken = {*reserved}
    for service in services.values():
        taken.add(service.guard_port)
        taken.update(n for port in service.ports for n in (port.published, port.target) if n)
    for name, service in sorted(services.items()):
        if _needs_guard(service) and not _overlap(service) and not service.guard_port:
            services[name] = replace(service, guard_port=_free_port(name, taken))
            taken.add(services[name].guard_port)
    return {
        name: replace(
            stack, services={key: services[f"{stack.name}_{key}"] for key in stack.services}
        )
        for name, stack in stacks.items()
    }


def warnings(stack: StackSpec) -> Iterator[str]:
    """A line for each service whose file asks for several tasks on the same data."""
    for service in stack.services.values():
        if _needs_guard(service) and (overlap := _overlap(service)):
            asked, remedy = overlap
            yield (
                f"stacks.{stack.name}: services.{service.name}: with {asked}, two tasks can write "
                f"to {', '.join(storage.written(service))} at the same time, also after a wifi "
                f"drop. That destroys a database. Write {remedy}; or, if the service is made for "
                f'this, write {ONE_WRITER_LABEL}: "false" under deploy.labels'
            )


def _needs_guard(service: Service) -> bool:
    is_off = service.labels.get(ONE_WRITER_LABEL, "").lower() in OFF
    return bool(storage.written(service)) and not is_off and not storage.has_host_port(service)


def _overlap(service: Service) -> tuple[str, str] | None:
    """The line of the file with which a guarded task would wait for ever, and a better line."""
    if storage.shares_a_phone(service):
        return (
            f"replicas: {service.replicas}",
            "replicas: 1, or max_replicas_per_node: 1 for separate data on each phone",
        )
    if "start-first" in (service.update.order, service.rollback.order):
        return "order: start-first", "order: stop-first"
    return None


def _free_port(service: str, taken: Container[int]) -> int:
    """The name decides, because a different port would restart the service."""
    first = zlib.crc32(service.encode())
    ports = (PORTS[(first + step) % len(PORTS)] for step in range(len(PORTS)))
    # If the stacks publish the whole range, Swarm's message names the port.
    return next((port for port in ports if port not in taken), PORTS[first % len(PORTS)])
