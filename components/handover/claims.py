"""Lists what a service holds alone, or takes from the others. Does no I/O."""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, Self, cast

from components.compose import Service, StackSpec
from components.compose.identifiers import GUARD_PORTS
from components.compose.storage import home_constraint
from components.compose.translation.run_time import is_on_host

# For a service in its phone's own network that declares no ports, or whose ports are secret.
ANY_PORT = "any"
# Stands for a reservation whose amount is secret.
_SOME = 1


@dataclass(frozen=True, kw_only=True)
class Claims:
    """``ports`` are written as ``8080/tcp``. ``volumes`` are the local ones. ``memory`` and
    ``nano_cpus`` are the reservations of all replicas together."""

    ports: frozenset[str] = frozenset()
    volumes: frozenset[str] = frozenset()
    memory: int = 0
    nano_cpus: int = 0

    @classmethod
    def of_service(cls, service: Service, stack: StackSpec) -> Self:
        secret_keys = {key for owner, key in stack.secret_places.keys if owner == service.name}
        ports = {f"{port.published}/{port.protocol}" for port in service.ports if port.published}
        ports |= {f"{port.target}/{port.protocol}" for port in service.host_ports or ()}
        if is_on_host(service, stack):
            # A hostname closes ports in the firewall, but the service still listens there.
            ports |= {f"{port}/tcp" for port in service.proxied_ports}
            ports |= {f"{port.target}/{port.protocol}" for port in service.closed_ports}
        if "ports" in secret_keys:
            ports = {ANY_PORT}
        if is_on_host(service, stack) and service.host_ports is None:
            ports.add(ANY_PORT)
        if service.guard_port:
            ports.add(f"{service.guard_port}/udp")

        def reserved(amount: int | None) -> int:
            if amount and secret_keys & {"deploy.resources", "deploy.replicas"}:
                return _SOME
            return (amount or 0) * service.replicas

        return cls(
            ports=frozenset(ports),
            volumes=frozenset(service.pinned_volumes),
            memory=reserved(service.resources.reserve_memory),
            nano_cpus=reserved(service.resources.reserve_nano_cpus),
        )

    @classmethod
    def from_input(cls, stored: Mapping[str, Any]) -> Self:
        return cls(
            ports=frozenset(stored.get("ports", ())),
            volumes=frozenset(stored.get("volumes", ())),
            memory=int(stored.get("memory", 0)),
            nano_cpus=int(stored.get("nano_cpus", 0)),
        )

    @classmethod
    def from_spec(
        cls, spec: Mapping[str, Any], replicas: object = 1, networks: Collection[str] = ()
    ) -> Self:
        """Reads Docker's spec of a service. In the state, any of its values may be encrypted."""
        task = _part(spec, "TaskTemplate")
        ports = {*_published_ports(spec)}
        if "host" in networks:
            ports.add(ANY_PORT)
        constraints = _part(task, "Placement").get("Constraints", ())
        sources = (mount.get("Source") for mount in _part(task, "ContainerSpec").get("Mounts", ()))
        reservations = _part(_part(task, "Resources"), "Reservations")
        count = max(_number(replicas), 1)
        return cls(
            ports=frozenset(ports),
            volumes=frozenset(name for name in sources if home_constraint(name) in constraints),
            memory=_number(reservations.get("MemoryBytes")) * count,
            nano_cpus=_number(reservations.get("NanoCPUs")) * count,
        )

    def to_input(self) -> dict[str, Any]:
        """Returns the form for Pulumi's state; empty if the service claims nothing."""
        fields = {
            "ports": sorted(self.ports),
            "volumes": sorted(self.volumes),
            "memory": self.memory,
            "nano_cpus": self.nano_cpus,
        }
        return {key: value for key, value in fields.items() if value}

    def __or__(self, other: Claims) -> Claims:
        return Claims(
            ports=self.ports | other.ports,
            volumes=self.volumes | other.volumes,
            memory=max(self.memory, other.memory),
            nano_cpus=max(self.nano_cpus, other.nano_cpus),
        )

    def __sub__(self, other: Claims) -> Claims:
        return Claims(
            ports=self.ports - other.ports,
            volumes=self.volumes - other.volumes,
            memory=max(self.memory - other.memory, 0),
            nano_cpus=max(self.nano_cpus - other.nano_cpus, 0),
        )


def exclusive(freed: Claims, needed: Claims) -> list[str]:
    """Names the ports and volumes that one service must give up before another one can start."""
    things = [f"port {port.removesuffix('/tcp')}" for port in sorted(freed.ports & needed.ports)]
    if ANY_PORT in freed.ports | needed.ports and _may_listen(freed) and _may_listen(needed):
        things = ["its ports"]
    elif len(things) > 3:
        things = [f"{len(things)} ports"]
    return [*things, *(f"the volume {name}" for name in sorted(freed.volumes & needed.volumes))]


def scarce(freed: Claims, needed: Claims) -> list[str]:
    """Names the reservations that another service needs only if its phone has too little left."""
    things: list[str] = []
    if freed.memory and needed.memory:
        things.append("its reserved memory")
    if freed.nano_cpus and needed.nano_cpus:
        things.append("its reserved CPUs")
    return things


def _may_listen(claims: Claims) -> bool:
    numbers = (port.partition("/")[0] for port in claims.ports)
    return any(number == ANY_PORT or int(number) not in GUARD_PORTS for number in numbers)


def _published_ports(spec: Mapping[str, Any]) -> Iterator[str]:
    for port in _part(spec, "EndpointSpec").get("Ports", ()):
        number, protocol = port.get("PublishedPort"), port["Protocol"]
        if isinstance(number, int | float) and isinstance(protocol, str):
            yield f"{number:.0f}/{protocol}"
        elif number is not None:
            yield ANY_PORT


def _part(holder: Mapping[str, Any], key: str) -> Mapping[str, Any]:
    value = holder.get(key)
    return cast("Mapping[str, Any]", value) if isinstance(value, Mapping) else {}


def _number(value: object) -> int:
    if isinstance(value, int | float):
        return int(value)
    return 0 if value is None else _SOME
