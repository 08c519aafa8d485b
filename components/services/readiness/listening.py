"""Decides from a task's sockets whether its server has started. Does no I/O.

Without a health check, Swarm calls a task running as soon as its process exists. On a phone, a
program may then load for a minute before it listens, or crashes.
"""

import re
import struct
from collections.abc import Sequence
from dataclasses import dataclass, field
from ipaddress import IPv4Address, IPv6Address, ip_address

from .ports import AwaitedPorts, ContainerPort, describe_ports

# Counted from the start of the task's process.
LISTEN_TIMEOUT_SECONDS = 120.0
# Some images set up their data with a temporary server on the loopback address. Only an update
# has so little time, because the old version's visitors are waiting.
LOOPBACK_TIMEOUT_SECONDS = 15.0
# A server that dies closes its port first.
CLOSING_TIMEOUT_SECONDS = 15.0
MAX_FAILED_PROBES = 3
# Docker's name server listens in each task's network, on a random port.
_DOCKER_DNS = IPv4Address("127.0.0.11")
_SOCKET = re.compile(r"([0-9A-F]{8}|[0-9A-F]{32}):[0-9A-F]{4}(/udp)?")


@dataclass(frozen=True)
class ListeningSocket:
    """A TCP socket that accepts connections, or a bound UDP socket."""

    address: IPv4Address | IPv6Address
    port: ContainerPort


@dataclass(frozen=True, kw_only=True)
class SocketReport:
    """What a phone reports about a task whose process has run for ``age`` seconds."""

    age: float
    sockets: Sequence[ListeningSocket] = ()

    @property
    def reachable_ports(self) -> frozenset[ContainerPort]:
        return frozenset(socket.port for socket in self.sockets if not socket.address.is_loopback)


def parse_reports(output: str) -> dict[str, SocketReport]:
    """Parses the output of ``sockets.sh``. The result is by container id."""
    reports: dict[str, SocketReport] = {}
    for line in output.splitlines():
        match line.split():
            # A login script may print other lines.
            case [container, hundredths, *words] if hundredths.removeprefix("-").isdecimal():
                sockets = [_parse_socket(word) for word in words if _SOCKET.fullmatch(word)]
                task_sockets = [socket for socket in sockets if socket.address != _DOCKER_DNS]
                reports[container] = SocketReport(age=int(hundredths) / 100, sockets=task_sockets)
            case _:
                continue
    return reports


def _parse_socket(text: str) -> ListeningSocket:
    text, _, protocol = text.partition("/")
    digits, _, port = text.partition(":")
    # The kernel prints each four bytes as one number, and all phones are little-endian.
    words = struct.iter_unpack("4s", bytes.fromhex(digits))
    address = ip_address(b"".join(word[::-1] for (word,) in words))
    if isinstance(address, IPv6Address) and address.ipv4_mapped:
        address = address.ipv4_mapped
    return ListeningSocket(address, ContainerPort(int(port, 16), protocol or "tcp"))


@dataclass(frozen=True, kw_only=True)
class ListenTimeouts:
    """How long a task may run without listening, and may listen only on a loopback address. With 0
    ``seconds``, the user has declined the wait."""

    seconds: float = LISTEN_TIMEOUT_SECONDS
    loopback_seconds: float = LOOPBACK_TIMEOUT_SECONDS


@dataclass(kw_only=True)
class ServerStart:
    """The start of one task, which should listen on the ``awaited`` ports."""

    awaited: AwaitedPorts
    timeouts: ListenTimeouts
    is_update: bool = False
    """Whether the task replaces an old one, so that it is observed from its start."""
    closed: AwaitedPorts = field(init=False)
    """The awaited ports on which the task did not listen at the last probe."""
    has_vanished: bool = False
    """Whether the task's process has ended, although Swarm still calls the task running."""
    loading_seconds: float = 0.0
    """How long the task needed to listen. On a slow phone, probes are seconds apart, so an update
    takes the age at the first successful one. Any other task may have listened long before the
    first probe, and takes the age at the last unsuccessful one."""
    problem: str = ""
    """What the last probe has shown of a task that must listen, and has had its time."""
    is_on_loopback: bool = False
    warning: str = ""
    """Why the rollout has stopped waiting for a task that is not known to listen."""
    _has_report: bool = False
    _listened_at: float | None = None
    _loopback_since: float | None = None
    _failed_probes: int = 0

    def __post_init__(self) -> None:
        self.closed = self.awaited

    @property
    def listens(self) -> bool:
        return not self.closed

    @property
    def has_listened(self) -> bool:
        return self._listened_at is not None

    @property
    def is_awaited(self) -> bool:
        return not self.listens and not self.warning

    def add_report(self, report: SocketReport) -> None:
        self._failed_probes, self._has_report, self.has_vanished = 0, True, False
        self.problem, was_listening = "", self.listens
        self.closed = self.awaited.without(report.reachable_ports)
        if self.listens:
            if self.is_update and not was_listening:
                self.loading_seconds = report.age
            self._listened_at = report.age
            return
        self.loading_seconds = report.age
        matching = [socket for socket in report.sockets if socket.port in self.closed.ports]
        self.is_on_loopback = bool(matching)
        if not matching:
            self._loopback_since = None
            if self._is_overdue(report):
                self._add_problem(self._describe_timeout(report))
            return
        if self._loopback_since is None:
            self._loopback_since = report.age
        stays_on_loopback = report.age - self._loopback_since >= self.timeouts.loopback_seconds
        if stays_on_loopback or self._is_overdue(report):
            self._add_problem(
                f"listens only on {matching[0].address} at port {matching[0].port}, which its "
                "visitors cannot reach; let it listen on 0.0.0.0"
            )

    def _add_problem(self, problem: str) -> None:
        if self.awaited.is_required and self.timeouts.seconds:
            self.problem = problem
        else:
            self.warning = problem

    def add_missing_process(self, seconds: float) -> None:
        """Records that the phone has no process of the task, which Swarm has called running for
        ``seconds``. The task stays awaited, because Swarm reports its end late."""
        self._failed_probes, self.closed, self.problem = 0, self.awaited, ""
        self.has_vanished = self._has_report
        if not self._has_report and seconds >= self.timeouts.seconds:
            self._give_up("its phone shows no process of it")

    def add_failed_probe(self, error: str) -> None:
        """Records that the task's phone could not be asked, which says nothing about the task."""
        self._failed_probes += 1
        self.problem = ""
        if self._failed_probes >= MAX_FAILED_PROBES and not self.listens and not self.has_vanished:
            self._give_up(error)

    def _give_up(self, reason: str) -> None:
        self.warning = f"runs, but `up` could not check whether it listens ({reason})"

    def _is_overdue(self, report: SocketReport) -> bool:
        if self._listened_at is None:
            return report.age >= self.timeouts.seconds
        return report.age >= max(self.timeouts.seconds, self._listened_at + CLOSING_TIMEOUT_SECONDS)

    def _describe_timeout(self, report: SocketReport) -> str:
        problem = f"runs, but does not listen on {self.closed} after {self.timeouts.seconds:.0f} s"
        numbers = {port.number for port in self.closed.ports}
        others = {
            port
            for port in report.reachable_ports - self.awaited.ports
            # A client's UDP socket looks like a server's.
            if port.protocol == "tcp" or port.number in numbers
        }
        if others:
            return f"{problem}; did you mean {describe_ports(others)}, on which it listens?"
        return problem
