"""Finds the ports that phones must open for services in their own network. Does no I/O.

Docker opens a published port itself. For a service in the host network, it publishes nothing.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import groupby

from components.compose import Port, Service, StackSpec
from components.compose.model import services_by_name
from components.compose.storage import shares_a_phone
from components.compose.translation.run_time import is_on_host

from .constraints import Node
from .groups import meets


def phones_of(service: Service, nodes: Iterable[Node]) -> list[str]:
    """Returns the phones that may run the service. Swarm, `move` and a restore choose among them
    without an `up`, so each of them needs the open ports."""
    return [node.name for node in nodes if meets(node, service.placement.constraints)]


def open_ports(stacks: Iterable[StackSpec], node: Node) -> tuple[str, ...]:
    """Returns the ports that a phone opens to the lab's network, as :func:`port_ranges`."""
    return port_ranges(
        port
        for spec in stacks
        for service in spec.services.values()
        if service.host_ports and not service.stopped and phones_of(service, [node])
        for port in service.host_ports
    )


def port_ranges(ports: Iterable[Port]) -> tuple[str, ...]:
    """Formats the container ports, with neighbours joined: ``8123/tcp``, ``5000-5010/udp``."""
    ordered = sorted({(port.protocol, port.target) for port in ports})
    ranges: list[str] = []
    for (protocol, _), run in groupby(
        enumerate(ordered), lambda pair: (pair[1][0], pair[1][1] - pair[0])
    ):
        first, *more = (number for _, (_, number) in run)
        ranges.append(f"{first}-{more[-1]}/{protocol}" if more else f"{first}/{protocol}")
    return tuple(ranges)


def with_notes(stacks: Mapping[str, StackSpec]) -> dict[str, StackSpec]:
    """Returns the stacks with a note for each service whose ports the firewall opens."""

    def notes(spec: StackSpec) -> Iterator[str]:
        for key, service in spec.services.items():
            if service.host_ports and not service.stopped:
                ports = ", ".join(port_ranges(service.host_ports))
                yield f"stacks.{spec.name}: ports of {key} that open to the lab's network: {ports}"

    return {name: replace(spec, notes=(*spec.notes, *notes(spec))) for name, spec in stacks.items()}


def warnings(stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Yields a warning for each service in the host network whose ports cannot work as written."""
    for spec, service in services_by_name(stacks).values():
        key = f"stacks.{spec.name}: services.{service.name}"
        may_listen = not service.schedule and not service.stopped
        if is_on_host(service, spec) and service.host_ports is None and may_listen:
            yield (
                f"{key}: uses its phone's own network and declares no port, so the phone's "
                "firewall blocks every client; write the ports on which it listens, as in ports: "
                "[8123], with 1900/udp and 5353/udp if it discovers devices, or ports: [] if it "
                "needs none"
            )
        # Only a warning, because a server with SO_REUSEPORT can share its port.
        if service.host_ports and service.update.order == "start-first":
            yield (
                f"{key}.deploy.update_config.order: in the phone's own network, a new task finds "
                "its ports taken by the old one; write stop-first"
            )
        for port in service.host_ports or ():
            if port.published not in (None, port.target):
                yield (
                    f"{key}.ports: the phone's own network cannot map {port.published} to "
                    f"{port.target}, so the firewall opens {port.target}; write only that number"
                )


def collisions(
    stacks: Mapping[str, StackSpec], nodes: Sequence[Node], reserved: Mapping[tuple[int, str], str]
) -> Iterator[str]:
    """Yields a warning if a task in the host network may find its port taken. Swarm does not know
    these ports. ``reserved`` has the users of the phones' own ports."""
    for name, (spec, service) in services_by_name(stacks).items():
        if not service.host_ports or service.stopped:
            continue
        key = f"stacks.{spec.name}: services.{service.name}"
        if (
            shares_a_phone(service)
            and 0 < (count := len(phones_of(service, nodes))) < service.replicas
        ):
            yield (
                f"{key}.deploy.replicas: only one task on each phone can listen on its ports; "
                f"write replicas: {count}, or remove network_mode"
            )
        taken: dict[str, list[Port]] = {}
        for port in service.host_ports:
            others = rivals(name, port.target, stacks, nodes) if port.protocol == "tcp" else ()
            if user := reserved.get((port.target, port.protocol)) or ", ".join(others):
                taken.setdefault(user, []).append(port)
        for user, ports in taken.items():
            yield (
                f"{key}.ports: on its phone, {', '.join(port_ranges(ports))} may be taken by "
                f"{user}; let the application listen on a different port"
            )


def rivals(
    name: str, port: int, stacks: Mapping[str, StackSpec], nodes: Sequence[Node]
) -> Iterator[str]:
    """Yields the other services that may answer at a TCP port of the phones of service ``name``."""
    services = {key: service for key, (_, service) in services_by_name(stacks).items()}
    phones = {*phones_of(services.pop(name), nodes)}
    for key, other in services.items():
        modes = {
            mapping.mode
            for mapping in other.ports
            if (mapping.published, mapping.protocol) == (port, "tcp")
        }
        listens = any(
            (mapping.target, mapping.protocol) == (port, "tcp")
            for mapping in other.host_ports or ()
        )
        if "ingress" in modes or ((modes or listens) and phones & {*phones_of(other, nodes)}):
            yield key
