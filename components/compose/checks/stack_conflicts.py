"""Finds conflicts between the stacks of a lab, such as two that publish the same port."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from ipaddress import ip_network
from itertools import combinations

from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.model import Mount, Service, StackSpec
from components.compose.storage import is_local_data, is_private_name

# Constraints that name a phone; blanks are removed before the comparison.
_ONE_PHONE = ("node.hostname==", "node.id==", "node.labels.cloudlet.phone==")

_FIXED_NAME_ADVICE = "write a different `name:`, or share it with `external: true` in one stack"


def conflicts(stacks: Mapping[str, StackSpec], *, on_one_phone: bool = False) -> list[str]:
    """Returns an error for each name, volume, port or subnet that two stacks both use.
    ``on_one_phone`` means that one phone publishes all ports (``routing: host``)."""
    return [
        *_names(stacks),
        *_volumes(stacks),
        *_ports(stacks, on_one_phone=on_one_phone),
        *_subnets(stacks),
    ]


def _subnets(stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Finds overlapping subnets. Swarm accepts such a network, but never starts a task in it."""
    pools = [
        (stack, key, ip_network(subnet))
        for stack, spec in stacks.items()
        for key, network in spec.networks.items()
        if network.driver == "overlay" and not network.external
        for subnet in network.subnets
    ]
    for (first, its_key, taken), (stack, key, subnet) in combinations(pools, 2):
        if subnet.overlaps(taken):
            yield (
                f"stacks.{stack}: networks.{key}: {subnet} overlaps {taken} of the network "
                f"{its_key} of the stack {first}; write a different subnet, or leave it out"
            )


def _names(stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Finds stacks whose objects would have the same name.

    Pulumi joins names with ``-``, so ``b-c`` of the stack ``a`` and ``c`` of the stack ``a-b`` are
    both ``a-b-c``. Swarm joins names with ``_``, and two stacks with the same volume would mix
    their data.
    """
    owners: dict[tuple[str, str, str], str] = {}
    for stack, spec in stacks.items():
        for kind, key, in_swarm in _created_objects(spec):
            mine = f"the {kind} {key}"
            for namespace, name in (("Swarm", in_swarm), ("Pulumi", f"{stack}-{key}")):
                theirs = f"{mine} of the stack {stack}"
                other = owners.setdefault((namespace, kind, name), theirs)
                if other != theirs:
                    is_fixed = namespace == "Swarm" and name != f"{spec.name}_{key}"
                    advice = _FIXED_NAME_ADVICE if is_fixed else "rename one of them"
                    yield (
                        f"stacks.{stack}: {mine} and {other} would both have the name {name} in "
                        f"{namespace}; {advice}"
                    )
                    break


def _created_objects(spec: StackSpec) -> Iterator[tuple[str, str, str]]:
    for key in spec.services:
        yield "service", key, f"{spec.name}_{key}"
    for key, network in spec.networks.items():
        if not network.external:
            yield "network", key, network.name
    for kind, contents in (("secret", spec.secrets), ("config", spec.configs)):
        for key, content in contents.items():
            if not content.external:
                yield kind, key, content.name
    # With a fixed name, two stacks may want to share the volume; `_volumes` decides that.
    for volume in _defined_volumes(spec):
        if not volume.has_fixed_name:
            yield "volume", volume.key, volume.name


@dataclass(frozen=True, kw_only=True)
class _DefinedVolume:
    """A volume that a stack mounts and defines itself, without ``external``."""

    stack: str
    key: str
    name: str
    is_local: bool
    is_written: bool

    @property
    def has_fixed_name(self) -> bool:
        return self.name != f"{self.stack}_{self.key}"


def _defined_volumes(spec: StackSpec) -> Iterator[_DefinedVolume]:
    mounts: dict[str, list[Mount]] = {}
    for service in spec.services.values():
        for mount in service.mounts:
            if NAMESPACE_LABEL in mount.volume_labels:
                mounts.setdefault(mount.source, []).append(mount)
    for name, uses in sorted(mounts.items()):
        yield _DefinedVolume(
            stack=spec.name,
            key=spec.fixed_volumes.get(name, name.removeprefix(f"{spec.name}_")),
            name=name,
            is_local=any(map(is_local_data, uses)),
            is_written=not all(mount.read_only for mount in uses),
        )


def _volumes(stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Finds stacks that define and write the same volume, as when a compose project was copied.

    They conflict even if only one defines it as local, because Docker mounts the volume that a
    phone already has under that name, whatever driver a service asks for.
    """
    written = [
        volume
        for spec in stacks.values()
        for volume in _defined_volumes(spec)
        if volume.is_written and not is_private_name(volume.name)
    ]
    owners: dict[str, _DefinedVolume] = {}
    # Volumes with a fixed name come last, so the error is about them. The user can change such a
    # name, but not the one that cloudlet derives for a data folder.
    for volume in sorted(written, key=lambda volume: volume.has_fixed_name):
        owner = owners.setdefault(volume.name, volume)
        if owner is not volume and volume.has_fixed_name and (owner.is_local or volume.is_local):
            yield (
                f"stacks.{volume.stack}: volumes.{volume.key} and volumes.{owner.key} of the stack "
                f"{owner.stack} are the same volume, {volume.name}, and both stacks write to it. "
                f"That destroys a database. In the stack {volume.stack}, write a different name "
                f"under volumes.{volume.key}; or, if the stacks should share the files, add "
                "external: true there"
            )


@dataclass(frozen=True, kw_only=True)
class _Publisher:
    stack: str
    service: Service
    mode: str

    @property
    def name(self) -> str:
        return f"{self.stack}_{self.service.name}"


def _ports(stacks: Mapping[str, StackSpec], *, on_one_phone: bool) -> Iterator[str]:
    publishers: dict[tuple[int, str], list[_Publisher]] = {}
    for stack, spec in stacks.items():
        for service in spec.services.values():
            for port in service.ports:
                if port.published is None:
                    continue
                mine = _Publisher(stack=stack, service=service, mode=port.mode)
                before = publishers.setdefault((port.published, port.protocol), [])
                for other in before:
                    if other.stack != stack and (on_one_phone or _ports_collide(mine, other)):
                        yield (
                            f"stacks.{stack}: {other.name} and {mine.name} both publish port "
                            f"{port.published}; give one of them a different port"
                        )
                        break
                before.append(mine)


def _ports_collide(one: _Publisher, other: _Publisher) -> bool:
    """Whether two services would need the same port of the same phone.

    A routing mesh port is used on every phone. With ``mode: host``, it is used only on phones with
    a task, so Swarm may put the two services on different phones.
    """
    if "ingress" in (one.mode, other.mode):
        return True
    everywhere = any(
        publisher.service.mode == "global" and not publisher.service.placement.constraints
        for publisher in (one, other)
    )
    return everywhere or bool(_pins(one.service) & _pins(other.service))


def _pins(service: Service) -> set[str]:
    plain = (constraint.replace(" ", "").casefold() for constraint in service.placement.constraints)
    return {constraint for constraint in plain if constraint.startswith(_ONE_PHONE)}
