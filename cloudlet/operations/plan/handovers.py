"""Finds the handovers between two commits, which the program finds only with a state. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from cloudlet.pulumi_run.events import EngineStep, Props
from components.compose import Network
from components.handover import network_plan, service_plan
from components.handover.claims import Claims
from components.handover.network_plan import SavedNetwork
from components.state.identities import docker_stacks
from components.state.records import Saved, planned
from components.state.stacks import DeployedService, DockerObject


@dataclass(frozen=True, kw_only=True)
class Handovers:
    """The plan's ``notes``, and the services that are ``paused``."""

    notes: Sequence[str]
    paused: Collection[str]


def as_saved(steps: Mapping[str, EngineStep], inputs: Mapping[str, Props]) -> Saved:
    """Returns the resources of a new lab's preview as a state would have them."""
    return [
        planned(urn, step.type, step.parent, inputs.get(urn, {})) for urn, step in steps.items()
    ]


def between(base: Saved, head: Saved) -> Handovers:
    """Returns the handovers of an `up` from ``base`` to ``head``."""
    wanted = {new.name: Claims.from_input(new.claims or {}) for new in DeployedService.all(head)}
    services = service_plan.plan(base, wanted)
    notes = [handover.in_words() for handover in services.handovers]
    paused = {name for name in wanted if services.stops_first(name)}

    unchanged = renamed_networks(base, head).values()
    plan = network_plan.NetworkPlan(
        removed=[old for old in _networks(base) if old.urn not in unchanged]
    )
    deleted: set[str] = set()
    for new in _networks(head):
        network = Network(name=new.name, subnets=new.subnets)
        notes += plan.in_words(network)
        deleted.update(old.name for old in plan.predecessors(network))
    for service in DeployedService.all(base):
        if deleted.intersection(service.networks or ()):
            paused.add(service.name)
    return Handovers(notes=notes, paused=paused)


def renamed_networks(base: Saved, head: Saved) -> dict[str, str]:
    """Returns the old URN of each unchanged network, which may have a new key, by its new URN."""
    olds = {_identity(old): old.urn for old in _networks(base)}
    return {new.urn: olds[_identity(new)] for new in _networks(head) if _identity(new) in olds}


def _identity(network: SavedNetwork) -> tuple[str, str, str]:
    return network.stack, network.name, network.settings_hash


def _networks(saved: Saved) -> list[SavedNetwork]:
    """Returns the stacks' networks. In the preview of a new lab, a network's labels and subnets are
    unknown, but the rollouts of its services have the subnets."""
    stacks = docker_stacks(saved)
    used: dict[str, Sequence[str]] = {}
    for service in DeployedService.all(saved):
        for name in service.networks or ():
            # A service that uses the network as external does not know its subnets.
            used[name] = used.get(name) or (service.subnets or {}).get(name, ())
    return [
        SavedNetwork(
            name=network.name,
            docker_id="",
            urn=network.urn,
            stack=stacks[network.parent],
            subnets=tuple(used[network.name]) if network.driver == "overlay" else (),
        )
        for network in DockerObject.all(saved)
        if network.noun == "Network" and network.parent in stacks and network.name in used
    ]
