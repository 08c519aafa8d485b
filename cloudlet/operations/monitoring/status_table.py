"""Builds the table that `status` prints, with a row for each phone. Does no I/O."""

from collections.abc import Callable, Iterator, Mapping

from cloudlet.operations.nodes import SwarmNode
from components.config.lab import PhoneConfig
from components.phones.survey import Survey
from components.remote.ssh import PhoneError

from .status import ClusterStatus, has_left, node_of

NOTHING = "-"


def rows(phones: Mapping[str, PhoneConfig], cluster: ClusterStatus) -> Iterator[tuple[str, ...]]:
    """Yields a table row for each phone."""
    for name, phone in phones.items():
        seen = cluster.phones[name]
        node = node_of(name, seen, cluster.nodes or ())
        yield (
            name,
            node.role if node else phone.role,
            _state(seen, node, cluster),
            phone.address,
            *(
                NOTHING if isinstance(seen, PhoneError) else value(seen)
                for value in FROM_PHONE.values()
            ),
        )


def _state(seen: Survey | PhoneError, node: SwarmNode | None, cluster: ClusterStatus) -> str:
    if cluster.nodes is None:
        return "does not answer" if isinstance(seen, PhoneError) else "unknown"
    if node is None:
        return "no answer, not a member" if isinstance(seen, PhoneError) else "no member"
    words = [node.state]
    if isinstance(seen, PhoneError):
        # Any other state is from before the phone went off.
        words = ["no answer", "down"] if node.state == "down" else ["no answer"]
    elif seen.docker.state != "running":
        # The managers still call the phone ready until they miss its heartbeats.
        words.insert(0, f"Docker {seen.docker.state}")
    elif has_left(seen, node):
        words.append("left")
    if node.leader:
        words.append("leader")
    if node.availability != "active":
        words.append(node.availability)
    return ", ".join(words)


def _with(unit: str, value: float | None) -> str:
    return NOTHING if value is None else f"{value}{unit}"


def _wifi(seen: Survey) -> str:
    wifi = seen.wifi
    return NOTHING if wifi is None else f"{wifi.ssid or 'off'} {_with(' %', wifi.signal)}".strip()


def _memory(seen: Survey) -> str:
    return _with(f" of {_with(' MB', seen.memory_mb)}", seen.free_memory_mb)


# The columns that a phone reports, by title. To show a value of `Survey`, add a line here.
FROM_PHONE: Mapping[str, Callable[[Survey], str]] = {
    "Docker": lambda seen: (
        seen.docker.version if seen.docker.state == "running" else seen.docker.state
    ),
    "containers": lambda seen: _with("", seen.docker.containers),
    "free memory": _memory,
    "free disk": lambda seen: _with(" MB", seen.free_disk_mb),
    "battery": lambda seen: _with(" %", seen.battery_percent),
    "temperature": lambda seen: _with(" °C", seen.battery_celsius),
    "wifi signal": _wifi,
}
COLUMNS = ("phone", "role", "state", "address", *FROM_PHONE)
