"""The one list of a swarm's machines, for the phones' firewall and for their encryption."""

from collections.abc import Sequence
from dataclasses import dataclass
from typing import Literal

import pulumi

from components.images.registry_place import RegistryPlace


@dataclass(frozen=True, kw_only=True)
class Admitted:
    """Who reaches Swarm's ports and the registry: the addresses of the swarm's ``phones``, and the
    addresses or networks ``others``. ``encrypt`` says whether the phones use WireGuard."""

    phones: Sequence[pulumi.Input[str]]
    others: Sequence[str]
    data_path_port: int
    registry: RegistryPlace | None
    encrypt: bool

    @property
    def wireguard(self) -> Literal["needed", "unneeded", "off"]:
        """A phone that is alone needs no WireGuard, but keeps it while its last peer leaves."""
        if not self.encrypt:
            return "off"
        return "needed" if len(self.phones) > 1 else "unneeded"

    @property
    def pull_ports(self) -> list[int]:
        return [self.registry.port, self.registry.cache_port] if self.registry else []
