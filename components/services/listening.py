"""Decides from a task's sockets whether its server has started. Does no I/O.

Without a health check, Swarm calls a task running as soon as its process exists. On a phone, a
program may then load for a minute before it listens, or crashes.
"""

import re
import struct
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from ipaddress import IPv4Address, IPv6Address, ip_address

from components.compose import Service

# Counted from the start of the task's process.
LISTEN_TIMEOUT_SECONDS = 120.0
# Some images set up their data with a temporary server on the loopback address.
LOOPBACK_TIMEOUT_SECONDS = 15.0
MAX_FAILED_PROBES = 3
# Docker's name server listens in each task's network, on a random port.
_DOCKER_DNS = IPv4Address("127.0.0.11")
_SOCKET = re.compile(r"([0-9A-F]{8}|[0-9A-F]{32}):[0-9A-F]{4}")


@dataclass(frozen=True)
class ListeningSocket:
    """A TCP socket that accepts connections."""

    address: IPv4Address | IPv6Address
    port: int


@dataclass(frozen=True, kw_only=True)
class SocketReport:
    """What a phone reports about a task whose process has run for ``age`` seconds."""

    age: float
    sockets: Sequence[ListeningSocket] = ()


def server_ports(service: Service) -> list[int]:
    """Returns the container's TCP ports to which a hostname or a published port leads."""
    declared = (*service.ports, *(service.host_ports or ()))
    published = [port.target for port in declared if port.protocol == "tcp"]
    return sorted({*published, *service.proxied_ports})


def parse_reports(output: str) -> dict[str, SocketReport]:
    """Parses the output of ``sockets.sh``. The result is by container id."""
    reports: dict[str, SocketReport] = {}
    for line in output.splitlines():
        match line.split():
            # A login script may print other lines.
            case [container, hundredths, *words] if hundredths.removeprefix("-").isdecimal():
                sockets = [_parse_socket(word) for word in words if _SOCKET.fullmatch(word)]
                own = [socket for socket in sockets if socket.address != _DOCKER_DNS]
                reports[container] = SocketReport(age=int(hundredths) / 100, sockets=own)
            case _:
                continue
    return reports


def _parse_socket(text: str) -> ListeningSocket:
    digits, _, port = text.partition(":")
    # The kernel prints each four bytes as one number, and all phones are little-endian.
    words = struct.iter_unpack("4s", bytes.fromhex(digits))
    address = ip_address(b"".join(word[::-1] for (word,) in words))
    if isinstance(address, IPv6Address) and address.ipv4_mapped:
        address = address.ipv4_mapped
    return ListeningSocket(address, int(port, 16))


@dataclass(kw_only=True)
class ServerStart:
    """The start of one task, which should listen on one of ``ports``."""

    ports: Collection[int]
    timeout_seconds: float
    is_update: bool = False
    """Whether the task replaces an old one, so that it is observed from its start."""
    listens: bool = False
    loading_seconds: float = 0.0
    """How long the task needed to listen. On a slow phone, probes are seconds apart, so an update
    takes the age at the first successful one. Any other task may have listened long before the
    first probe, and takes the age at the last unsuccessful one."""
    warning: str = ""
    """Why the rollout has stopped waiting for a task that is not known to listen."""
    _loopback_since: float | None = None
    _failed_probes: int = 0

    @property
    def is_awaited(self) -> bool:
        return not self.listens and not self.warning

    def add_report(self, report: SocketReport) -> None:
        self._failed_probes = 0
        matching = [socket for socket in report.sockets if socket.port in self.ports]
        if any(not socket.address.is_loopback for socket in matching):
            if self.is_update and not self.listens:
                self.loading_seconds = report.age
            self.listens = True
            return
        self.listens = False
        self.loading_seconds = report.age
        is_overdue = report.age >= self.timeout_seconds
        if not matching:
            self._loopback_since = None
            if is_overdue:
                self.warning = self._timeout_warning(report)
            return
        if self._loopback_since is None:
            self._loopback_since = report.age
        if is_overdue or report.age - self._loopback_since >= LOOPBACK_TIMEOUT_SECONDS:
            self.warning = (
                f"listens only on {matching[0].address} at port {matching[0].port}, which its "
                "visitors cannot reach; let it listen on 0.0.0.0"
            )

    def add_failed_probe(self, error: str) -> None:
        """Records that the task's phone could not be asked, which says nothing about the task."""
        self._failed_probes += 1
        if self._failed_probes >= MAX_FAILED_PROBES and not self.listens:
            self.warning = f"runs, but `up` could not check whether it listens ({error})"

    def _timeout_warning(self, report: SocketReport) -> str:
        problem = (
            f"runs, but does not listen on {describe_ports(self.ports)} "
            f"after {self.timeout_seconds:.0f} s"
        )
        others = {socket.port for socket in report.sockets if not socket.address.is_loopback}
        if others:
            return f"{problem}; did you mean {describe_ports(others)}, on which it listens?"
        return f"{problem}; read its log. If it needs more time, give it a healthcheck"


def describe_ports(ports: Collection[int]) -> str:
    """Returns words such as "port 80 or 443". A published range may have hundreds of ports."""
    if len(ports) > 3:
        return f"a port between {min(ports)} and {max(ports)}"
    return "port " + " or ".join(map(str, sorted(ports)))
