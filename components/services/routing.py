"""Changes a stack's services for the lab's routing: through Swarm's mesh, or on one phone. Pure."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from components.compose import Service, StackSpec
from components.compose.names import ONE_TASK_LABEL, PHONE_LABEL
from components.compose.storage import forbids_more_tasks


def routed(
    spec: StackSpec, routing: str, entry_phone: str, *, entry_moves: bool = False
) -> StackSpec:
    """The stack with the changes that ``routing`` needs.

    ``host`` is for kernels without ip_vs, which have neither virtual addresses nor a mesh. Names of
    services then lead to tasks, and the entry phone itself publishes the ports. An update must stop
    the old task first, because both need the same port.

    ``entry_moves``: any manager may become the entry phone, so each one runs a task of a service
    with ports. A service with a volume stays on ``entry_phone``, because its data is there. A
    service with :data:`ONE_TASK_LABEL` runs on any one manager.
    """
    if routing != "host":
        return spec
    services = {
        key: _on_hosts(service, entry_phone, entry_moves=entry_moves)
        for key, service in spec.services.items()
    }
    return replace(spec, services=services)


def left_behind(spec: StackSpec, routing: str, entry_phone: str) -> list[str]:
    """A line for each service that does not run on every phone to which the entry moves."""
    if routing != "host":
        return []
    return [
        f"stacks.{spec.name}: services.{service.name}: {reason}, so its "
        f"ports do not answer at the floating address while another phone has that address"
        for service in spec.services.values()
        if service.ports and service.mode == "replicated"
        for reason in _tied(service, entry_phone)
    ]


def _tied(service: Service, entry_phone: str) -> Iterator[str]:
    if forbids_more_tasks(service):
        yield f"its volume is on {entry_phone}"
    elif _runs_once(service):
        yield f"it runs on one manager only, because of its label {ONE_TASK_LABEL}"


def impossible(
    spec: StackSpec, routing: str, entry_phone: str, *, entry_moves: bool = False
) -> list[str]:
    """A line for each service that can never run with ``routing``."""
    if routing != "host":
        return []
    return [
        f"stacks.{spec.name}: services.{service.name}: with routing: host, only one task can "
        f"publish its ports, on {entry_phone}, but the service has {service.replicas}. Write "
        "replicas: 1; or mode: global, and each phone publishes the ports at its own address; or "
        "publish the ports of another service that forwards to this one"
        for service in spec.services.values()
        if service.ports
        and service.mode == "replicated"
        and service.replicas > 1
        and not (entry_moves and not forbids_more_tasks(service) and not _runs_once(service))
    ]


def unopened(spec: StackSpec) -> list[str]:
    """A line for each port of a container that the file publishes several times, but Docker only
    once."""
    return [
        f"stacks.{spec.name}: services.{service.name}.ports: {len(published)} ports lead to port "
        f"{target}, but with mode: host or routing: host Docker opens only one of them; remove the "
        "others"
        for service in spec.services.values()
        for target, published in _of_phones(service).items()
        if len(published) > 1
    ]


def _of_phones(service: Service) -> dict[str, list[int | None]]:
    """The ports that phones themselves publish, by the container's port."""
    found: dict[str, list[int | None]] = {}
    for port in service.ports:
        if port.mode == "host":
            found.setdefault(f"{port.target}/{port.protocol}", []).append(port.published)
    return found


def _runs_once(service: Service) -> bool:
    return service.labels.get(ONE_TASK_LABEL) in ("true", "yes")


def _on_hosts(service: Service, entry_phone: str, *, entry_moves: bool) -> Service:
    changed = replace(service, endpoint_mode="dnsrr")
    if not service.ports:
        return changed
    changed = replace(
        changed,
        ports=tuple(replace(port, mode="host") for port in service.ports),
        update=replace(service.update, order="stop-first"),
        rollback=replace(service.rollback, order="stop-first"),
    )
    if service.mode == "replicated":
        constraint = f"node.labels.{PHONE_LABEL} == {entry_phone}"
        if entry_moves and service.replicas and not forbids_more_tasks(service):
            if not _runs_once(service):
                changed = replace(changed, mode="global")
            constraint = "node.role == manager"
        placement = replace(
            service.placement, constraints=(*service.placement.constraints, constraint)
        )
        changed = replace(changed, placement=placement)
    return changed
