"""Matches the networks of the files with those of the state. Does no I/O.

Swarm cannot change a network, and gives a name or a subnet to only one. So a network with a
predecessor's name or subnet is created after cloudlet has deleted that predecessor. Pulumi learns
this only when it deletes the old resource, at the end of a successful run. Until then, the state
has both, and only the newer one exists. If the new one was never created, only the record
:data:`ENDANGERED` shows that the old one may be gone.
"""

import re
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from ipaddress import ip_network
from itertools import count

from components.compose import Network, StackSpec
from components.compose.model import services_by_name
from components.services.specs import marks
from components.services.specs.fingerprints import network_suffix
from components.state.identities import docker_stacks
from components.state.records import Saved
from components.state.stacks import DeployedExternal, DeployedService, DeployedStack, DockerObject

# The input of a ``Compatibility`` with the ids of the networks that its `up` may delete early.
ENDANGERED = "endangered_networks"
_SUFFIX = re.compile(r"-[0-9a-f]{8}$")


@dataclass(frozen=True, kw_only=True)
class SavedNetwork:
    """A network in the state. ``stack`` is empty if the state knows it only as an external one,
    and ``urn`` for a stray. An adopted one has a ``mark``, unless an older release saved it."""

    name: str
    docker_id: str
    urn: str
    stack: str
    subnets: tuple[str, ...] = ()
    created: str = ""
    is_adopted: bool = False
    mark: str = ""

    @property
    def resource(self) -> str:
        return self.urn.split("::", 3)[-1]

    @property
    def settings_hash(self) -> str:
        """The end of the resource's name; empty for the default settings."""
        return suffix[0] if (suffix := _SUFFIX.search(self.urn)) else ""


@dataclass(frozen=True, kw_only=True)
class NetworkPlan:
    """``current`` has the resource that stands for each unchanged network, by its name in Docker.
    The ``removed`` ones have no place in the files."""

    current: Mapping[str, SavedNetwork] = frozendict()
    removed: Sequence[SavedNetwork] = ()

    def predecessors(self, network: Network) -> list[SavedNetwork]:
        """Returns the networks that are in the way, as far as the state knows their subnets."""
        return [old for old in self.removed if old.stack and _conflicts(old, network)]

    def candidates(self, network: Network) -> list[SavedNetwork]:
        """Returns the networks that may be in the way. Only Swarm knows an automatic subnet."""
        return [old for old in self.removed if own_subnets(network) or old.name == network.name]

    def in_words(self, network: Network) -> Iterator[str]:
        pause = "its services pause until they have started again"
        for old in self.predecessors(network):
            if old.name == network.name:
                yield f"the network {old.name} is created again, as Swarm cannot change it; {pause}"
            else:
                yield (
                    f"the network {old.name} is deleted first, and hands its subnet to "
                    f"{network.name}; {pause}"
                )

    def resource_name(self, network: Network, stem: str, suffix: str) -> tuple[str, list[str]]:
        """Returns a name for the network's resource, and its aliases. The usual name is ``stem``
        and ``suffix``, but a removed network or another current one may still have it."""
        current = self.current.get(network.name)
        taken = {old.resource for old in (*self.removed, *self.current.values()) if old != current}
        names = (f"{stem}-{number}{suffix}" if number else stem + suffix for number in count())
        name = next(name for name in names if name not in taken)
        return name, [current.urn] if current and current.resource != name else []


def endangered(saved: Saved) -> set[str]:
    """Returns the ids of the state's networks that an earlier `up` may have emptied or deleted."""
    recorded = {
        id_ for stack in DeployedStack.all(saved) for id_ in stack.endangered_networks or ()
    }
    return recorded & {old.docker_id for old in saved_networks(saved)}


def plan(
    saved: Saved,
    stacks: Collection[StackSpec],
    gone: Collection[str] = (),
    strays: Collection[SavedNetwork] = (),
    adopted: Collection[str] = (),
) -> NetworkPlan:
    """Compares one swarm's ``saved`` resources with the networks of all its stacks. ``gone`` has
    the ids of networks that no longer exist, and ``adopted`` of those that this run adopts. The
    ``strays`` are in the swarm, but in neither the state nor the files."""
    networks = [*saved_networks(saved)]
    current: dict[str, SavedNetwork] = {}
    made: set[str] = set()
    used: set[str] = set()
    for stack in stacks:
        for key, network in stack.networks.items():
            if network.external:
                used.add(network.name)
                continue
            made.add(network.name)
            rivals = [
                old for old in networks if _conflicts(old, network) and old.docker_id not in gone
            ]
            newest = max((old.created for old in rivals), default="")
            for old in rivals:
                if old.created == newest and _is_same(old, stack.name, key, network):
                    current[network.name] = old
    staying = {old.docker_id for old in current.values()} | {*adopted}
    # The state may have a stray, too, if it has no resource that would delete it.
    recorded = {old.docker_id for old in networks}
    networks += [stray for stray in strays if stray.docker_id not in recorded]
    known = {old.docker_id for old in networks}
    removed = [old for old in networks if old not in current.values()]
    removed += [old for old in _external_networks(saved) if old.docker_id not in known | staying]
    return NetworkPlan(
        current=current, removed=[old for old in removed if old.name not in used - made]
    )


def users(saved: Saved, networks: Collection[SavedNetwork]) -> set[str]:
    """Returns the services whose last rollout attached them to one of these networks. If its spec
    is missing or encrypted, any service of the network's stack may be one."""
    stacks = docker_stacks(saved)
    names: set[str] = set()
    for rollout in DeployedService.all(saved):
        if rollout.has_spec:
            is_user = any(old.docker_id in str(rollout.spec) for old in networks)
        else:
            is_user = any(old.stack == stacks[rollout.parent] for old in networks)
        if is_user:
            names.add(rollout.name)
    return names


def reattached(saved: Saved, stacks: Mapping[str, StackSpec]) -> set[str]:
    """Returns the services whose networks' keys stand for other networks than before. A service's
    digest has only those keys."""
    services = services_by_name(stacks)
    names: set[str] = set()
    for old in DeployedService.all(saved):
        if old.networks is not None and old.name in services:
            stack, service = services[old.name]
            if {*old.networks} != {stack.networks[one.network].name for one in service.attachments}:
                names.add(old.name)
    return names


def overlap(subnets: Iterable[str], others: Collection[str]) -> bool:
    """Returns whether any of the subnets shares an address with any of the others."""
    return any(
        ip_network(one, strict=False).overlaps(ip_network(other, strict=False))
        for one in subnets
        for other in others
    )


def _conflicts(old: SavedNetwork, network: Network) -> bool:
    return old.name == network.name or overlap(old.subnets, own_subnets(network))


def own_subnets(network: Network) -> tuple[str, ...]:
    """Returns the subnets that Swarm gives to no second network."""
    return network.subnets if network.driver == "overlay" else ()


def _is_same(old: SavedNetwork, stack: str, key: str, network: Network) -> bool:
    if old.name != network.name:
        return False
    if old.is_adopted:
        # Without a mark, its own provider compares the settings.
        return not old.mark or (old.stack, old.mark) == (stack, marks.of_network(network))
    # A resource's name ends with the hash of its settings, unless they are the defaults. A refresh
    # keeps that name, but may change the inputs.
    if suffix := network_suffix(network):
        return old.stack == stack and old.urn.endswith(suffix)
    # A key may itself end like a hash.
    is_key = old.urn.endswith(f"-{key}")
    return old.stack == stack and (is_key or not old.settings_hash)


def saved_networks(saved: Saved) -> Iterator[SavedNetwork]:
    """Yields the networks that stacks have created or adopted."""
    stacks = docker_stacks(saved)
    for old in sorted(DockerObject.all(saved), key=lambda old: old.is_adopted):
        if old.kind == "networks" and old.is_child_of(stacks) and old.is_cloudlets:
            yield SavedNetwork(
                name=old.name,
                docker_id=old.id,
                urn=old.urn,
                stack=stacks[old.parent],
                subnets=old.subnets,
                created=old.created or "",
                is_adopted=old.is_adopted,
                mark=old.mark or "",
            )


def _external_networks(saved: Saved) -> Iterator[SavedNetwork]:
    for old in DeployedExternal.all(saved):
        if old.kind == "networks" and old.docker_id is not None:
            yield SavedNetwork(name=old.name, docker_id=old.docker_id, urn=old.urn, stack="")
