"""Finds the handovers between two commits, which the program finds only with a state. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from cloudlet.pulumi_run.events import EngineStep, Props
from components.compose import Network
from components.handover import network_plan, service_plan
from components.handover.claims import Claims
from components.handover.network_plan import SavedNetwork
from components.handover.service_plan import CLAIMS
from components.state.identities import docker_stacks
from components.state.records import Saved
from components.state.saved_state import of_type


@dataclass(frozen=True, kw_only=True)
class Handovers:
    """The plan's ``notes``, and the services that are ``paused``."""

    notes: Sequence[str]
    paused: Collection[str]


def as_saved(steps: Mapping[str, EngineStep], inputs: Mapping[str, Props]) -> Saved:
    """Returns the resources of a new lab's preview as a state would have them."""
    return [
        {"urn": urn, "type": step.type, "parent": step.parent, "inputs": inputs.get(urn, {})}
        for urn, step in steps.items()
    ]


def between(base: Saved, head: Saved) -> Handovers:
    """Returns the handovers of an `up` from ``base`` to ``head``."""
    rollouts = (rollout["inputs"] for rollout in of_type(head, "Rollout"))
    wanted = {inputs["service"]: Claims.from_input(inputs.get(CLAIMS, {})) for inputs in rollouts}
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
    for rollout in of_type(base, "Rollout"):
        if deleted.intersection(rollout["inputs"].get("legend", {}).get("networks", ())):
            paused.add(rollout["inputs"]["service"])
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
    for inputs in (rollout["inputs"] for rollout in of_type(saved, "Rollout")):
        for name in inputs.get("legend", {}).get("networks", ()):
            # A service that uses the network as external does not know its subnets.
            used[name] = used.get(name) or inputs.get("subnets", {}).get(name, ())
    return [
        SavedNetwork(
            name=name,
            docker_id="",
            urn=resource["urn"],
            stack=stacks[resource["parent"]],
            subnets=tuple(used[name]) if resource["inputs"].get("driver") == "overlay" else (),
        )
        for resource in saved
        if resource["type"] == network_plan.NETWORK_TYPE and resource["parent"] in stacks
        if (name := resource["inputs"].get("name")) in used
    ]
