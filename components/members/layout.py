"""Places stacks on a swarm's phones, and lists what is wrong with the result. Does no I/O."""

from collections.abc import Container, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple, Self

from components import compose
from components.compose import StackSpec
from components.compose.folders.shared_folders import unshared_folders
from components.compose.keys.schedules import zone_warnings
from components.config.model import Routing
from components.images import lab_images
from components.images.builds import build_secrets
from components.images.registry_place import RegistryPlace
from components.placement import diagnostics, host_network
from components.placement.constraints import Node
from components.placement.pipeline import Ingress, place
from components.services.specs.reserved import Reserved


class Endpoint(NamedTuple):
    """A phone's address, and where this computer logs in to it. Both may be Pulumi Outputs."""

    address: object
    ssh_host: object
    ssh_port: int


@dataclass(frozen=True, kw_only=True)
class SwarmLayout:
    """What a stack must fit: the swarm's nodes, its routing, and the ports that it needs itself."""

    nodes: Sequence[Node]
    ingress: Ingress
    reserved: Reserved
    registry: RegistryPlace | None = None
    gateway: str | None = None
    """The address at which all ports are published, if only one phone has them."""

    @classmethod
    def of(
        cls,
        nodes: Sequence[Node],
        phones: Mapping[str, Endpoint],
        *,
        routing: Routing,
        data_path_port: int,
        encrypt: bool,
        registry: RegistryPlace | None,
        floating_address: str | None = None,
    ) -> Self:
        """Returns the layout in which the first manager of ``nodes`` is the ingress phone."""
        entry = next(node.name for node in nodes if node.role == "manager")
        addresses = {
            name: phone.address for name, phone in phones.items() if isinstance(phone.address, str)
        }
        # This computer may use a forwarded port, but the phone's sshd then listens on port 22.
        ssh = {
            phone.ssh_port if phone.ssh_host == phone.address else 22 for phone in phones.values()
        }
        return cls(
            nodes=nodes,
            ingress=Ingress(routing=routing, entry_phone=entry, entry_moves=bool(floating_address)),
            reserved=Reserved(
                addresses=addresses,
                ssh_ports=ssh,
                data_path_port=data_path_port,
                encrypt=encrypt and len(nodes) > 1,
            ),
            registry=registry,
            gateway=(floating_address or addresses.get(entry)) if routing == "host" else None,
        )

    def place(
        self,
        specs: Mapping[str, StackSpec],
        proxied: Container[str] = (),
        beside: Iterable[StackSpec] = (),
    ) -> dict[str, StackSpec]:
        """Places ``specs``. ``beside`` are placed already, and keep their guard ports."""
        guards = (service.guard_port for spec in beside for service in spec.services.values())
        ports = [self.reserved.data_path_port, *guards]
        return place(specs, self.ingress, proxied=proxied, reserved_ports=ports)

    def conflicts(self, specs: Mapping[str, StackSpec], secrets: frozenset[str]) -> Iterator[str]:
        """Yields the errors of stacks that are not placed yet."""
        yield from self.reserved.clashes()
        yield from compose.conflicts(specs, on_one_phone=self.ingress.routing == "host")
        for spec in specs.values():
            yield from self.reserved.taken_by(spec)
            yield from build_secrets.problems(spec, secrets)
        if self.registry:
            yield from self.reserved.taken_by_registry(self.registry.ports)
            for spec in specs.values():
                yield from lab_images.port_conflicts(self.registry.ports, spec)

    def errors(self, placed: Mapping[str, StackSpec]) -> Iterator[str]:
        yield from diagnostics.errors(placed.values(), self.ingress, self.nodes)

    def warnings(self, placed: Mapping[str, StackSpec]) -> Iterator[str]:
        yield from unshared_folders(placed)
        yield from host_network.warnings(placed)
        yield from host_network.collisions(placed, self.nodes, self.reserved.owners)
        yield from diagnostics.writers_across_stacks(placed.values(), self.nodes)
        for spec in placed.values():
            yield from spec.warnings
            yield from zone_warnings(spec)
            yield from diagnostics.warnings(spec, self.ingress, self.nodes)
