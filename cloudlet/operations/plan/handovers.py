"""Finds the handovers between two commits, which the program finds only with a state. No I/O."""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass

from cloudlet.pulumi_run.events import EngineStep, Props
from components.compose import Network
from components.handover import network_plan, service_plan
from components.handover.claims import Claims
from components.handover.service_plan import CLAIMS
from components.project.identities import Saved
from components.project.saved_state import of_type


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

    before, after = _network_inputs(base), _network_inputs(head)
    olds = network_plan.saved_networks(base)
    plan = network_plan.NetworkPlan(
        removed=[old for old in olds if before[old.name] != after.get(old.name)]
    )
    deleted: set[str] = set()
    for new in network_plan.saved_networks(head):
        network = Network(name=new.name, subnets=new.subnets)
        notes += plan.in_words(network)
        deleted.update(old.name for old in plan.predecessors(network))
    for rollout in of_type(base, "Rollout"):
        if deleted.intersection(rollout["inputs"].get("legend", {}).get("networks", ())):
            paused.add(rollout["inputs"]["service"])
    return Handovers(notes=notes, paused=paused)


def renamed_networks(base: Saved, head: Saved) -> dict[str, str]:
    """Returns the old URN of each unchanged network, which may have a new key, by its new URN."""
    before, after = _network_inputs(base), _network_inputs(head)
    olds = {old.name: old.urn for old in network_plan.saved_networks(base)}
    news = network_plan.saved_networks(head)
    return {new.urn: olds[new.name] for new in news if after[new.name] == before.get(new.name)}


def _network_inputs(saved: Saved) -> dict[str, Props]:
    networks = (resource for resource in saved if resource["type"] == network_plan.NETWORK_TYPE)
    return {str(network["inputs"].get("name")): network["inputs"] for network in networks}
