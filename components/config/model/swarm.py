"""The settings of the swarm."""

from typing import Annotated, Literal

from pydantic import Field

from components.base import ranges
from components.config import addresses, fields

from .base import Written

Routing = Literal["mesh", "host"]


class WrittenSwarm(Written):
    """Settings of the swarm. Durations are in Docker's spelling: ``8760h``, ``20s``."""

    address_pool: addresses.Network = Field(
        default="10.20.0.0/16", description="the range of addresses for overlay networks"
    )
    address_pool_mask: Annotated[int, fields.within(ranges.ADDRESS_POOL_MASK)] = Field(
        default=24,
        description=(
            "the prefix length of each overlay network. With 24, a network has 254 addresses"
        ),
    )
    certificate_expiry: fields.Expiry = Field(
        default="8760h", description="how long a node's certificate is valid, at least 1h"
    )
    heartbeat: fields.Heartbeat = Field(
        default="5s",
        description="how often each phone sends a heartbeat. After three missing heartbeats, "
        "Swarm starts the phone's tasks on other phones. With bad wifi, write a longer time",
    )
    data_path_port: addresses.DataPathPort = Field(
        default=4789,
        description="the UDP port for the traffic between containers on different phones",
    )
    admit: list[addresses.Machines] = Field(
        default_factory=list[str],
        description="addresses and networks that reach Swarm's ports and the registry, besides the "
        "lab's phones. With 0.0.0.0/0, cloudlet installs no rules for these ports",
    )
    encrypt: bool = Field(
        default=True,
        description="whether WireGuard encrypts the overlay networks, the routing mesh and the "
        "registry's traffic between the phones",
    )
