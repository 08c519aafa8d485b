"""Lets a service answer at port 53 beside the phones' own name servers. Pure.

postmarketOS looks names up at port 53 of its loopback address. The mesh would redirect these
questions, too, and a task with ``mode: host`` could not start. So Swarm publishes a different port,
and ``programs/share_dns_port.sh`` sends the network's questions there.
"""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from components.compose import Service, StackSpec
from components.compose.model import with_defaults
from components.config import LabConfig

DNS_PORT = 53
# Below the ports that Swarm and Linux choose by themselves.
SPARE_PORT = 20053


def on_spare_port(stacks: Mapping[str, StackSpec]) -> dict[str, StackSpec]:
    """The stacks as Swarm gets them. A running service keeps port 53 until its next update."""
    return {
        name: replace(spec, services={key: _moved(it) for key, it in spec.services.items()})
        for name, spec in stacks.items()
    }


def is_wanted(stacks: Iterable[StackSpec]) -> bool:
    """Whether a file publishes port 53."""
    return any(_publishers(stacks, DNS_PORT))


def problems(stacks: Mapping[str, StackSpec]) -> list[str]:
    """A line for each service whose file takes the spare port."""
    return [
        f"{key}: the phones send the questions for port {DNS_PORT} to port {SPARE_PORT}; publish a "
        "different port"
        for key in _publishers(stacks.values(), SPARE_PORT)
        if is_wanted(stacks.values())
    ]


def warnings(lab: LabConfig, stacks: Mapping[str, StackSpec]) -> list[str]:
    """A line for each name server of the lab that the phones may need before they can start it."""
    own = {lab.floating_address, *(phone.address for phone in lab.phones.values())}
    may_ask_it = any(
        phone.wifi and (phone.wifi.static is None or own.issuperset(phone.wifi.static.dns))
        for phone in lab.phones.values()
    )
    return [
        f"{key}: if your router hands out this name server, the phones pull no image and send no "
        "alert while the service is down; write a different server under cloudlet:wifi.static.dns"
        for key in _publishers(stacks.values(), DNS_PORT)
        if may_ask_it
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
