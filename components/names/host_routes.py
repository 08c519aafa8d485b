"""Gives hostnames to services in their phone's own network. Does no I/O.

Such a service cannot join the proxy's network, and has no DNS name. So the proxy tries its port on
each phone that may run it.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from components.compose import StackSpec
from components.compose.model import services_by_name
from components.placement import host_network
from components.placement.constraints import Node

from .proxy import PORTS, Route


def with_addresses(
    routes: Sequence[Route],
    stacks: Mapping[str, StackSpec],
    nodes: Sequence[Node],
    addresses: Mapping[str, str],
) -> list[Route]:
    """Fills in :attr:`Route.addresses`. The argument ``addresses`` is by phone."""
    services = services_by_name(stacks)

    def located(route: Route) -> Route:
        phones = host_network.phones_of(services[route.service][1], nodes)
        return replace(route, addresses=tuple(addresses[phone] for phone in phones))

    return [located(route) if route.on_host else route for route in routes]


def proxied_ports(routes: Sequence[Route], address: str) -> tuple[int, ...]:
    """Returns the TCP ports that the phone with this address must open to the proxies."""
    return tuple(
        sorted({route.port for route in routes if address in route.addresses and not route.stopped})
    )


def problems(
    routes: Sequence[Route], stacks: Mapping[str, StackSpec], nodes: Sequence[Node]
) -> Iterator[str]:
    """Yields an error for each hostname that would not reach its service, or a different one.
    The ports that the proxy has taken over must already be unpublished in ``stacks``."""
    for route in (route for route in routes if route.on_host):
        start = f"names.{route.name}: {route.service} uses its phone's own network"
        rivals = {*host_network.rivals(route.service, route.port, stacks, nodes)}
        rivals.update(
            other.service
            for other in routes
            if other.port == route.port and {*other.addresses} & {*route.addresses}
        )
        if route.public:
            yield f"{start}, which the public proxy cannot reach; remove public, or network_mode"
        elif route.port in PORTS:
            yield f"{start}, where the proxy has port {route.port}; let it listen on another port"
        elif others := ", ".join(sorted(rivals - {route.service})):
            yield (
                f"{start}, where {others} may also answer on port {route.port}; give one of them "
                "a different port"
            )


def warnings(routes: Sequence[Route]) -> Iterator[str]:
    """Yields a warning for each login that only a phone's firewall enforces."""
    for route in routes:
        if route.on_host and route.login and not route.keeps_port:
            yield (
                f"names.{route.name}.login: other containers reach port {route.port} of "
                f"{route.service} without the login, and so does the lab's network if the phone "
                "has no firewall; also set a password in the application"
            )
