"""Tells the user which ports of a compose file its hostnames close. Does no I/O."""

from collections.abc import Iterator, Sequence

from components.compose import Port, StackSpec
from components.names import proxy, stack_ports


def lines(spec: StackSpec, routes: Sequence[proxy.Route]) -> Iterator[str]:
    """Yields a line for each service that loses a port. ``spec`` is the stack as it is written."""
    for key, service in spec.services.items():
        named = [route for route in routes if route.service == f"{spec.name}_{key}"]
        if not named or not (closed := proxy.closed_ports(service, named)):
            continue
        targets = {port.target for port in closed}
        keeping = [route for route in named if route.port in targets and not route.path]
        route = (keeping or named)[0]
        line = (
            f"{key} does not publish {', '.join(map(_in_words, closed))}, because the hostname "
            f"{route.name} takes its place"
        )
        if keeping:
            risk = ", without the proxy's login" * route.login
            line += f"; keepPort: true under names.{route.name} opens it again{risk}"
        yield line
    yield from stack_ports.notes(spec, routes)


def _in_words(port: Port) -> str:
    return f"{port.published}:{port.target}" if port.published else str(port.target)
