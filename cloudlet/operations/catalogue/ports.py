"""Chooses the ports of a template that would bypass the proxy's login. Does no I/O."""

import re
from collections.abc import Collection, Mapping
from dataclasses import dataclass

from components.compose.yaml_text import Value
from components.names import stack_ports

_SHORT = re.compile(r"(?:.*:)?(\d+)(?:/(\w+))?")


@dataclass(frozen=True, kw_only=True)
class ClosedPorts:
    """The items of one service's ``ports``: ``closed`` as text for a message, and the others."""

    closed: list[str]
    kept: list[Value]


def to_close(
    services: Mapping[str, Mapping[str, Value]], proxied: Mapping[str, Collection[int]]
) -> dict[str, ClosedPorts]:
    """Returns the services that would publish a port beside the login. ``proxied`` has each
    service's container ports that have a hostname."""
    found: dict[str, ClosedPorts] = {}
    for name, service in services.items():
        written = service.get("ports")
        items = written if isinstance(written, list) else []
        kept = [item for item in items if is_harmless(*_target(item), proxied.get(name, ()))]
        if closed := [_in_words(item) for item in items if item not in kept]:
            found[name] = ClosedPorts(closed=closed, kept=kept)
    return found


def is_harmless(target: int | None, protocol: str, proxied: Collection[int]) -> bool:
    """Returns whether a container port has no page, or the proxy takes it over."""
    return target in stack_ports.WITHOUT_PAGES or (protocol == "tcp" and target in proxied)


def _target(item: Value) -> tuple[int | None, str]:
    """Returns the container port and the protocol; no number for a range or a variable."""
    if isinstance(item, dict):
        item = f"{item.get('target')}/{item.get('protocol', 'tcp')}"
    match = _SHORT.fullmatch(str(item))
    return (int(match[1]), (match[2] or "tcp").lower()) if match else (None, "")


def _in_words(item: Value) -> str:
    return str(item.get("target") if isinstance(item, dict) else item)
