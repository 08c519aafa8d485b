"""Lets a service publish port 53, although each phone runs its own DNS resolver. Does no I/O.

postmarketOS resolves names at port 53 of its loopback address. Swarm's routing mesh would redirect
these queries, too, and a task with ``mode: host`` could not start. So Swarm publishes a different
port, and ``programs/share_dns_port.sh`` redirects queries from the network to that port.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import replace

from components.compose import Service, StackSpec
from components.compose.model import with_defaults
from components.config import PhoneConfig
from components.project.program_terms import setting_name

DNS_PORT = 53
# Below the ranges from which Swarm and Linux assign ports automatically.
SPARE_PORT = 20053


def on_spare_port(stacks: Mapping[str, StackSpec]) -> dict[str, StackSpec]:
    """Returns the stacks with published port 53 replaced by SPARE_PORT. A running service keeps
    port 53 until its next update."""
    return {
        name: replace(
            spec, services={key: _moved(service) for key, service in spec.services.items()}
        )
        for name, spec in stacks.items()
    }


def is_wanted(stacks: Iterable[StackSpec]) -> bool:
    """Returns whether a compose file publishes port 53."""
    return any(_publishers(stacks, DNS_PORT))


def problems(stacks: Mapping[str, StackSpec]) -> list[str]:
    """Returns an error for each service that publishes the port to which port 53 is redirected."""
    return [
        f"{key}: the phones redirect DNS queries for port {DNS_PORT} to port {SPARE_PORT}; publish "
        "a different port"
        for key in _publishers(stacks.values(), SPARE_PORT)
        if is_wanted(stacks.values())
    ]


def warnings(
    phones: Collection[PhoneConfig], floating_address: str | None, stacks: Mapping[str, StackSpec]
) -> list[str]:
    """Returns a warning for each DNS service on which the phones themselves may depend."""
    lab_addresses = {floating_address, *(phone.address for phone in phones)}
    may_use_own_dns = any(
        phone.wifi
        and (phone.wifi.static is None or lab_addresses.issuperset(phone.wifi.static.dns))
        for phone in phones
    )
    return [
        f"{key}: if your router hands out this name server, the phones pull no image and send no "
        "alert while the service is down; write a different server under "
        f"{setting_name('cloudlet:wifi.static.dns')}"
        for key in _publishers(stacks.values(), DNS_PORT)
        if may_use_own_dns
    ]


def _publishers(stacks: Iterable[StackSpec], number: int) -> Iterator[str]:
    for spec in stacks:
        for service in spec.services.values():
            if any(port.published == number for port in service.written_ports):
                yield f"stacks.{spec.name}: services.{service.name}.ports"


def _moved(service: Service) -> Service:
    ports = tuple(
        replace(port, published=SPARE_PORT) if port.published == DNS_PORT else port
        for port in service.ports
    )
    return service if ports == service.ports else with_defaults(service, ports=ports)
