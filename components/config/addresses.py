"""Checks the addresses, networks and ports in a lab's config file."""

from ipaddress import IPv4Address, IPv4Network
from typing import Annotated

from pydantic import AfterValidator, Field, JsonValue, WithJsonSchema

from components.base import ranges

from .fields import matching, quoted, text_like, within

# The prefix length of the phones' network, unless wifi.static.prefix is set.
DEFAULT_PREFIX = 24
# A shorter prefix is probably a typo, and advice to keep it would admit strangers.
_WIDEST_ADVISED = 16
_HOST = r"^[A-Za-z0-9]([A-Za-z0-9.:_-]{0,251}[A-Za-z0-9])?$"
# Unspecified, loopback, multicast and reserved addresses.
_UNUSABLE = [
    IPv4Network(block) for block in ("0.0.0.0/8", "127.0.0.0/8", "224.0.0.0/4", "240.0.0.0/4")
]
# The private ranges of RFC 1918. A LAN lies within one of them.
_PRIVATE = [IPv4Network(block) for block in ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16")]
# As in scripts/include/wireguard.sh. A stack with its own WireGuard needs the usual 51820.
WIREGUARD_PORT = 7947
# Ports that Swarm uses on every phone: for managers, and for messages between all members.
SWARM_PORTS = ((2377, "tcp"), (7946, "tcp"), (7946, "udp"))
_SWARM_NUMBERS: list[JsonValue] = [*sorted({number for number, _ in SWARM_PORTS})]


def private_block(address: str) -> IPv4Network | None:
    """Returns the private IPv4 range that contains ``address``, or ``None`` if it is public."""
    return next((block for block in _PRIVATE if IPv4Address(address) in block), None)


def _address(value: str) -> str:
    try:
        return str(IPv4Address(value))
    except ValueError:
        raise ValueError(
            f"{quoted(value)} is not an IPv4 address; write one like 192.168.8.12"
        ) from None


def _phone_address(value: str) -> str:
    address = IPv4Address(_address(value))
    if address.is_loopback or address.is_unspecified or address.is_multicast or address.is_reserved:
        raise ValueError(
            f"the other phones cannot reach {address}; write the phone's own address on the lab's "
            "network, and write an address that only this computer uses under ssh: {host, port}"
        )
    return str(address)


def _network(value: str) -> str:
    try:
        network = IPv4Network(value, strict=False)
    except ValueError:
        network = None
    if network is None or "/" not in value:
        raise ValueError(f"{quoted(value)} is not a network; write one like 10.20.0.0/16")
    if str(network) != value:
        raise ValueError(f"{quoted(value)} is not a network's first address; write {network}")
    for block in _UNUSABLE:
        if network.overlaps(block):
            how = "lies in" if network.subnet_of(block) else "holds"
            raise ValueError(
                f"{value} {how} {block}, which no container can have; "
                "choose a private network such as 10.20.0.0/16"
            )
    return value


def _machines(value: str) -> str:
    try:
        network = IPv4Network(value, strict=False)
    except ValueError:
        raise ValueError(
            f"{quoted(value)} is neither an IPv4 address nor a network; write one like "
            "192.168.8.20 or 192.168.8.0/24"
        ) from None
    address = IPv4Address(value.partition("/")[0])
    if address.is_unspecified and network.num_addresses == 1:
        raise ValueError(
            f"{value} admits nobody; write a machine's address, like 192.168.8.20. 0.0.0.0/0 "
            "opens Swarm's ports and the registry to every machine that reaches them"
        )
    if "/" in value and str(network) != value:
        raise ValueError(
            f"{quoted(value)} is not a network's first address and length; "
            f"write {_meant_machines(address, network)}"
        )
    return value


def _meant_machines(address: IPv4Address, network: IPv4Network) -> str:
    if address.is_unspecified:
        return "one like 192.168.8.0/24"
    if network.prefixlen >= _WIDEST_ADVISED:
        return f"{network} for that network, or {address} for one machine"
    local = IPv4Network((address, DEFAULT_PREFIX), strict=False)
    alone = "" if address == local.network_address else f", or {address} for one machine"
    return f"{local} for its local network{alone}"


def _data_path_port(value: int) -> int:
    if value in _SWARM_NUMBERS:
        raise ValueError(
            f"Swarm itself uses port {value} on every phone; choose a different port, or remove "
            "the key to use 4789"
        )
    return value


_host = matching(_HOST, "{} is neither a host name nor an address")
_IPV4 = WithJsonSchema({"type": "string", "format": "ipv4"})

Address = Annotated[str, AfterValidator(_address), _IPV4]
PhoneAddress = Annotated[str, AfterValidator(_phone_address), _IPV4]
Network = Annotated[str, AfterValidator(_network), text_like(r"^[0-9]+(\.[0-9]+){3}/[0-9]+$")]
Machines = Annotated[str, AfterValidator(_machines), text_like(r"^[0-9]+(\.[0-9]+){3}(/[0-9]+)?$")]
Host = Annotated[str, _host, text_like(_HOST)]
PortNumber = Annotated[int, within(ranges.PORT)]
RegistryPort = Annotated[int, within(ranges.REGISTRY_PORT)]
DataPathPort = Annotated[
    int,
    within(ranges.DATA_PATH_PORT),
    Field(json_schema_extra={"not": {"enum": _SWARM_NUMBERS}}),
    AfterValidator(_data_path_port),
]
