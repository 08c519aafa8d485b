"""Reads published ports, in the short form (``8080:80/tcp``, ranges) and the long one."""

import ipaddress
from collections.abc import Iterable, Iterator, Sized
from typing import Literal

from .collapse import collapse
from .model import Port
from .node import YamlNode
from .report import use_compose

Protocol = Literal["tcp", "udp", "sctp"]
_PROTOCOLS: tuple[Protocol, ...] = ("tcp", "udp", "sctp")
_HOW = "write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"
# Docker starts a process of about 1 MB for each port that a task publishes on its phone.
_MANY_PORTS = 256


def ports(nodes: Iterable[YamlNode | None]) -> tuple[Port, ...]:
    """Parses a service's ports from all compose files, sorted by published port.

    Ports without a published number come last, as in Swarm once it has assigned one. Any other
    order would appear as a change in the next preview.
    """
    merged = collapse(
        nodes,
        placed,
        key=lambda port: f"{port.published or 0}/{port.protocol}",
        what="port of a published number",
    )
    places: dict[tuple[int, str], YamlNode] = {}
    for port, place in merged:
        if port.published is None:
            continue
        first = places.setdefault((port.published, port.protocol), place)
        if first.path != place.path:
            place.problem(
                f"publishes port {port.published}, as {first.path} does; remove one of the two"
            )
    return tuple(
        sorted(
            (port for port, _ in merged),
            key=lambda port: (port.published or 65_536, port.protocol, port.target),
        )
    )


def warn_if_many(published: Sized, service: YamlNode) -> None:
    """Warns if a service publishes so many ports that they may exhaust a phone's memory."""
    if len(published) > _MANY_PORTS:
        service.at("ports", None).warn(
            f"publishes {len(published)} ports, which can freeze a phone, because Docker sets up "
            "each port separately, with up to 1 MB of memory; write a smaller range, or put the "
            "service into the host's network"
        )


def placed(node: YamlNode) -> Iterator[tuple[Port, YamlNode]]:
    """Yields each port of one ``ports`` list, with the node that declares it."""
    for item in node.items():
        declared = [_long(item)] if item.is_mapping else _short(item)
        for port in declared:
            yield port, item


def _long(node: YamlNode) -> Port:
    fields = node.fields(
        {"target", "published", "protocol", "mode"},
        optional={"protocol", "mode"},
        ignored={"name", "app_protocol"},
        refused={
            "host_ip": "Swarm publishes ports on all addresses; remove this key, and close the "
            "port in the firewall"
        },
    )
    if "target" not in fields:
        node.problem("has no target; write target: with the port inside the container")
    target = fields["target"].integer(minimum=1, maximum=65_535) if "target" in fields else 1
    published = fields["published"].integer(maximum=65_535) if "published" in fields else 0
    return Port(
        target=target,
        published=published or None,
        protocol=fields.choice("protocol", _PROTOCOLS, "tcp"),
        mode=fields["mode"].choice("ingress", "host") if "mode" in fields else "ingress",
    )


def _short(node: YamlNode) -> list[Port]:
    """Reads ``[[ADDRESS:]PUBLISHED:]TARGET[/PROTOCOL]``, where each port may be a range."""
    text = node.scalar()
    if not text and node.value is not None and not node.is_text:
        # `scalar` has reported the wrong type.
        return []
    # From the right, because an IPv6 address has colons of its own.
    host_side, _, container_side = text.rpartition(":")
    address, _, published = host_side.rpartition(":")
    target, _, protocol_name = container_side.partition("/")

    pairs = _port_pairs(published, target)
    protocol = protocol_name.lower() or "tcp"
    if not pairs or protocol not in _PROTOCOLS:
        node.problem(f"{node.shown} is not a port; {_HOW}")
        return []
    if address and not _is_address(address):
        node.problem(f"{node.shown} must start with an IP address; {_HOW}")
        return []
    if address and not ipaddress.ip_address(address.strip("[]")).is_unspecified:
        node.warn(
            "Swarm publishes this port on all addresses, not only on this one; to keep a port of "
            f"127.0.0.1 closed, {use_compose()}"
        )
    return [
        Port(target=inside, published=outside or None, protocol=protocol)
        for outside, inside in pairs
    ]


def _port_pairs(published: str, target: str) -> list[tuple[int, int]]:
    """Returns each published port with its target; nothing if the ranges are invalid or do not
    match. For the published port 0, Swarm chooses a number."""
    inside = _range(target, minimum=1)
    if inside is None:
        return []
    if not published:
        return [(0, port) for port in inside]
    outside = _range(published, minimum=0)
    if outside is None:
        return []
    if len(inside) == 1:
        return [(port, inside[0]) for port in outside]
    if len(inside) == len(outside):
        return list(zip(outside, inside, strict=True))
    return []


def _range(text: str, minimum: int) -> range | None:
    first, dash, last = text.partition("-")
    numbers = [first, last] if dash else [first, first]
    if not all(number.isascii() and number.isdigit() and len(number) < 8 for number in numbers):
        return None
    start, stop = int(numbers[0]), int(numbers[1])
    return range(start, stop + 1) if minimum <= start <= stop <= 65_535 else None


def _is_address(text: str) -> bool:
    try:
        ipaddress.ip_address(text[1:-1] if text.startswith("[") and text.endswith("]") else text)
    except ValueError:
        return False
    return True
