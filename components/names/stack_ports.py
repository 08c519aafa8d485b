"""Closes the other published ports of a stack whose hostname has a login. Does no I/O.

A backend or a database behind the page has the same data as the page, and often no password.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from components.compose import Port, Service, StackSpec
from components.compose.model import services_by_name
from components.config.names import Names
from components.placement.host_network import port_ranges

from . import proxy
from .proxy import Route

# DNS and Syncthing's protocols, none of which leads to what a login protects.
WITHOUT_PAGES = frozenset({53, 853, 21027, 22000})


def closed(service: Service, spec: StackSpec, routes: Sequence[Route]) -> list[Port]:
    """Returns the ports that a login of the stack closes, without those that the service's own
    hostnames replace."""
    guard = _guard(spec, routes)
    if guard is None:
        return []
    own = [route for route in routes if route.service == f"{spec.name}_{service.name}"]
    replaced = proxy.closed_ports(service, own) if own else []
    kept_pages = {(route.port, "tcp") for route in own if route.keeps_port}
    return [
        port
        for port in service.host_ports or service.ports
        if port not in replaced
        and port.target not in WITHOUT_PAGES
        and proxy.number_of(port) not in guard.kept_ports
        and (port.target, port.protocol) not in kept_pages
    ]


def behind_login(spec: StackSpec, routes: Sequence[Route]) -> StackSpec:
    """Returns the stack without the ports that a login closes, and with a note about them."""
    services = dict(spec.services)
    for key, service in spec.services.items():
        if ports := closed(service, spec, routes):
            on_host = service.host_ports
            services[key] = replace(
                service,
                ports=tuple(port for port in service.ports if port not in ports),
                host_ports=on_host and tuple(port for port in on_host if port not in ports),
                closed_ports=(*service.closed_ports, *ports),
            )
    return replace(spec, services=services, notes=(*spec.notes, *notes(spec, routes)))


def notes(spec: StackSpec, routes: Sequence[Route]) -> Iterator[str]:
    """Yields a line for each service whose ports a login closes."""
    guard = _guard(spec, routes)
    for key, service in spec.services.items():
        if guard and (ports := closed(service, spec, routes)):
            ranges = port_ranges(replace(port, target=proxy.number_of(port)) for port in ports)
            yield (
                f"stacks.{spec.name}: the login of names.{guard.name} closes {', '.join(ranges)} "
                f"of {key}. If a port needs no login, list it under names.{guard.name}, as in "
                f"keepPort: [{ranges[0].partition('/')[0]}]"
            )


def problems(names: Names, stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Yields an error for each hostname whose ``keepPort`` lists a port that cannot stay open.
    ``stacks`` are as loaded from their compose files."""
    services = services_by_name(stacks)
    for name, main in names.targets.items():
        targets = [target.service for target in (main, *main.paths.values())]
        if not main.kept_ports or not services.keys() >= {*targets}:
            continue
        published = {
            proxy.number_of(port): port.target
            for target in targets
            for service in services[target][0].services.values()
            for port in service.host_ports or service.ports
            if not proxy.is_taken(port)
        }
        missing = sorted(main.kept_ports - published.keys())
        if meant := [str(number) for number, inner in published.items() if inner in missing[:1]]:
            yield (
                f"names.{name}.keepPort: {missing[0]} is a container's port; write "
                f"{' or '.join(meant)}, under which it is published"
            )
        elif missing:
            yield (
                f"names.{name}.keepPort: {services[main.service][0].name} has no published port "
                f"{missing[0]} to keep; write the number before the colon in a service's ports. "
                "It must not be one of the proxy's, or have 127.0.0.1 in front of it"
            )


def _guard(spec: StackSpec, routes: Sequence[Route]) -> Route | None:
    """Returns the first route with a login that leads into the stack."""
    services = {f"{spec.name}_{key}" for key in spec.services}
    return next((route for route in routes if route.login and route.service in services), None)
