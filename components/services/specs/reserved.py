"""Checks that no stack uses the ports or subnets that SSH, Swarm or a phone needs. Does no I/O."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass
from ipaddress import ip_address, ip_network

from components.compose import StackSpec
from components.config.addresses import SWARM_PORTS, WIREGUARD_PORT
from components.project.program_terms import setting_name


@dataclass(frozen=True, kw_only=True)
class Reserved:
    """The addresses (by phone name) and the ports that stacks must not use."""

    addresses: Mapping[str, str]
    ssh_ports: Collection[int]
    data_path_port: int
    encrypt: bool

    def clashes(self) -> Iterator[str]:
        """Yields an error if two of the swarm's own ports are the same."""
        if self.encrypt and self.data_path_port == WIREGUARD_PORT:
            yield (
                f"{setting_name('swarm.dataPathPort')}: WireGuard uses port {WIREGUARD_PORT} on "
                "every phone; choose a different port, such as 4789"
            )

    def taken_by(self, spec: StackSpec) -> list[str]:
        """Returns an error for each port or subnet of a stack that SSH, Swarm or a phone needs."""
        return [*self._ports(spec), *self._networks(spec)]

    def taken_by_registry(self, ports: Iterable[int]) -> Iterator[str]:
        """Yields an error for each port of the lab's registry that SSH or Swarm uses."""
        for port in ports:
            if owner := self.owners.get((port, "tcp")):
                yield (
                    f"{setting_name('registry.port')}: the registry would use port {port}, but "
                    f"{owner} uses it on every phone; write a different port, such as 5080"
                )

    @property
    def owners(self) -> dict[tuple[int, str], str]:
        """What uses each reserved port, by number and protocol."""
        return {
            **{(port, "tcp"): "SSH" for port in self.ssh_ports},
            **dict.fromkeys(SWARM_PORTS, "Swarm"),
            **({(WIREGUARD_PORT, "udp"): "WireGuard"} if self.encrypt else {}),
            (self.data_path_port, "udp"): setting_name("swarm.dataPathPort"),
        }

    def _ports(self, spec: StackSpec) -> Iterator[str]:
        owners = self.owners
        for service in spec.services.values():
            for port in service.ports:
                owner = port.published and owners.get((port.published, port.protocol))
                if owner:
                    yield (
                        f"stacks.{spec.name}: services.{service.name}.ports: {owner} uses "
                        f"{port.published}/{port.protocol} on every phone; publish a different port"
                    )

    def _networks(self, spec: StackSpec) -> Iterator[str]:
        for key, network in spec.networks.items():
            # With another driver, containers may be on the phones' own network on purpose.
            if network.driver != "overlay":
                continue
            for subnet in network.subnets:
                inside = [
                    name
                    for name, address in self.addresses.items()
                    if ip_address(address) in ip_network(subnet)
                ]
                if inside:
                    yield (
                        f"stacks.{spec.name}: networks.{key}: {subnet} contains the address of "
                        f"{', '.join(inside)}; choose a subnet that nothing else uses"
                    )
