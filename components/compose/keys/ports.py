"""Reads published ports, in the short form (``8080:80/tcp``, ranges) and the long one."""

import ipaddress
import re
from collections.abc import Iterable, Iterator, Sized
from typing import Literal

from components.compose.collapse import collapse
from components.compose.model import Port
from components.compose.node import YamlNode

Protocol = Literal["tcp", "udp", "sctp"]
_PROTOCOLS: tuple[Protocol, ...] = ("tcp", "udp", "sctp")
_HOW = "write 8080:80, 8080:80/udp, 8000-8003:8000-8003 or the long form with target:"
# Docker starts a process of about 1 MB for each port that a task publishes on its phone.
_MANY_PORTS = 256
# The gateways of Docker's default bridge networks, which only a host and its containers reach.
_BRIDGE = re.compile(r"172\.(1[7-9]|2[0-9]|3[01])\.0\.1")


def ports(nodes: Iterable[YamlNode | None]) -> tuple[Port, ...]:
    """Parses the ports that a service opens, from all compose files, sorted by published port.

    Ports without a published number come last, as in Swarm once it has assigned one. Any other
    order would appear as a change in the next preview.
    """
    merged = [(port, place) for port, place in _merged(nodes) if is_open(place)]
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


def closed_ports(nodes: Iterable[YamlNode | None]) -> list[tuple[Port, YamlNode]]:
    """Returns the ports that :func:`ports` leaves out, each with the node that declares it."""
    merged = _merged(nodes)
    opened = {port for port, place in merged if is_open(place)}
    return [(port, place) for port, place in merged if port not in opened]


def is_open(item: YamlNode) -> bool:
    """Returns whether an item of ``ports`` is for all addresses. Swarm can publish a port in no
    other way, so one for a loopback address or Docker's bridge stays closed. Any other address is
    an error, because it is meant for clients on other machines."""
    if not (written := _written_address(item)):
        return True
    place = item.entries()["host_ip"] if item.is_mapping else item
    address = _address(written)
    if address is None:
        how = "is not an IP address; write 127.0.0.1, or remove this key"
        how = how if item.is_mapping else f"must start with an IP address; {_HOW}"
        place.problem(f"{place.shown} {how}")
    elif not (address.is_unspecified or address.is_loopback or bridge_of(item)):
        place.problem(
            "Swarm cannot publish a port on one address only; remove the address to open the port "
            "to the lab's network, or write 127.0.0.1 to keep it closed"
        )
    return address is not None and address.is_unspecified


def bridge_of(item: YamlNode) -> str:
    """Returns the address of an item of ``ports`` if it is that of Docker's bridge; else empty."""
    written = _written_address(item)
    return written if _BRIDGE.fullmatch(written) else ""


def _written_address(item: YamlNode) -> str:
    if not item.is_mapping:
        return "".join(item.scalar().rsplit(":", 2)[:-2])
    place = item.entries().get("host_ip")
    return place.scalar() if place else ""


def _merged(nodes: Iterable[YamlNode | None]) -> list[tuple[Port, YamlNode]]:
    return collapse(
        nodes,
        placed,
        key=lambda port: f"{port.published or 0}/{port.protocol}",
        what="port of a published number",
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
        {"target", "published", "protocol", "mode", "host_ip"},
        optional={"protocol", "mode"},
        ignored={"name", "app_protocol"},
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
    published = host_side.rpartition(":")[2]
    target, _, protocol_name = container_side.partition("/")

    pairs = _port_pairs(published, target)
    protocol = protocol_name.lower() or "tcp"
    if not pairs or protocol not in _PROTOCOLS:
        node.problem(f"{node.shown} is not a port; {_HOW}")
        return []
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


def _address(text: str) -> ipaddress.IPv4Address | ipaddress.IPv6Address | None:
    is_bracketed = text.startswith("[") and text.endswith("]")
    try:
        return ipaddress.ip_address(text[1:-1] if is_bracketed else text)
    except ValueError:
        return None
