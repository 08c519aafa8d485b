"""Chooses the ports on which a server must listen before it counts as started. Does no I/O.

Files often publish ports that the program never opens, and a debugger or a metrics endpoint may
open its port long before the server itself. So neither all ports nor any one of them will do.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace

from components.compose import Service

# A relay or an FTP server takes ports from a range for each session. A shorter row of ports, such
# as 8000 to 8002, belongs to several servers.
_MIN_RANGE_LENGTH = 5


@dataclass(frozen=True, order=True)
class ContainerPort:
    """A port inside a container."""

    number: int
    protocol: str = "tcp"

    def __str__(self) -> str:
        return str(self.number) if self.protocol == "tcp" else f"{self.number}/{self.protocol}"


@dataclass(frozen=True, kw_only=True)
class AwaitedPorts:
    """A task has started when it listens on one of ``ports``, or on all if ``needs_all``.
    Unless that ``is_required``, a task that does not listen in time causes only a warning."""

    ports: frozenset[ContainerPort] = frozenset()
    needs_all: bool = False
    is_required: bool = True

    def __bool__(self) -> bool:
        return bool(self.ports)

    def without(self, opened: Collection[ContainerPort]) -> AwaitedPorts:
        """Returns what is still awaited of a task that listens on the ``opened`` ports."""
        if not self.needs_all and not self.ports.isdisjoint(opened):
            return AwaitedPorts()
        return replace(self, ports=self.ports.difference(opened))

    def __str__(self) -> str:
        return describe_ports(self.ports, "and" if self.needs_all else "or")


@dataclass(frozen=True, kw_only=True)
class ServerPorts:
    """The container's ports to which a published port or a hostname leads."""

    tcp: Sequence[int] = ()
    udp: Sequence[int] = ()
    of_hostnames: Sequence[int] = ()

    def __bool__(self) -> bool:
        return bool(self.tcp or self.udp)

    def awaited(self, opened_before: Collection[ContainerPort] = ()) -> AwaitedPorts:
        """Returns the hostnames' ports, or else those that the old task had opened, or else any."""
        if self.of_hostnames:
            ports = frozenset(map(ContainerPort, self.of_hostnames))
            return AwaitedPorts(ports=ports, needs_all=True)
        udp = (ContainerPort(number, "udp") for number in self.udp)
        published = frozenset([*map(ContainerPort, self.tcp), *udp])
        in_use = frozenset(
            port
            for port in published.intersection(opened_before)
            if not _is_in_range(port, published)
        )
        if in_use:
            return AwaitedPorts(ports=in_use, needs_all=True)
        # A VPN or a relay may bind its UDP port only when it has a peer.
        return AwaitedPorts(ports=published) if self.tcp else AwaitedPorts()


def excusing(
    new: AwaitedPorts, old: AwaitedPorts, opened_before: Collection[ContainerPort]
) -> AwaitedPorts:
    """Returns what to require of a new version, if the old one was deployed although it did not
    listen on all of its ``old`` ports. An edit is not to blame for the ports that stay closed."""
    required = new.ports - old.without(opened_before).ports
    if required == new.ports:
        return new
    if not required:
        return replace(new, is_required=False)
    return replace(new, ports=required) if new.needs_all else replace(new, is_required=False)


def _is_in_range(port: ContainerPort, published: frozenset[ContainerPort]) -> bool:
    def is_published_from(first: int) -> bool:
        numbers = range(first, first + _MIN_RANGE_LENGTH)
        return all(ContainerPort(number, port.protocol) in published for number in numbers)

    return any(is_published_from(port.number - offset) for offset in range(_MIN_RANGE_LENGTH))


def server_ports(service: Service) -> ServerPorts:
    """Returns the container's ports to which a hostname or a published port leads."""
    declared = (*service.ports, *(service.host_ports or ()))
    tcp = {port.target for port in declared if port.protocol == "tcp"}
    return ServerPorts(
        tcp=tuple(sorted({*tcp, *service.proxied_ports})),
        udp=tuple(sorted({port.target for port in declared if port.protocol == "udp"})),
        of_hostnames=tuple(sorted({*service.proxied_ports})),
    )


def describe_ports(ports: Collection[ContainerPort], conjunction: str = "or") -> str:
    """Returns words such as "port 80 or 443". A published range may have hundreds of ports."""
    if len(ports) > 3:
        return f"a port between {min(ports)} and {max(ports)}"
    return "port " + f" {conjunction} ".join(map(str, sorted(ports)))
