"""Decides for each Docker object of a stack whether Pulumi creates it or adopts it.

An object keeps the type of resource that it has in the state, because Pulumi would delete it with
the old resource. Other objects are adopted if the stack already runs: it ran before the state
existed, ``retain_on_delete`` has kept it, or somebody has deployed it by hand.
"""

import asyncio
from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import Any

import pulumi

from components.compose import StackSpec
from components.dynamic import program_state
from components.project.hook_threads import in_thread
from components.project.saved_state import SavedResource, of_type
from components.remote.ssh import PhoneError
from components.remote.swarm_api import manager_of
from components.services import leftovers
from components.swarm import Swarm

_KINDS = {
    "docker:index/service:Service": "services",
    "docker:index/network:Network": "networks",
    "docker:index/secret:Secret": "secrets",
    "docker:index/serviceConfig:ServiceConfig": "configs",
}


@dataclass(frozen=True, kw_only=True)
class Adoption:
    """``recorded`` says, by kind and Docker name, whether an object of the state was adopted."""

    recorded: Mapping[tuple[str, str], bool]
    adopts_others: bool
    is_swarm_unknown: bool = False  # in the preview of a new swarm

    def adopts(self, kind: str, name: str) -> bool:
        return self.recorded.get((kind, name), self.adopts_others)


def adoption(spec: StackSpec, swarm: Swarm) -> pulumi.Output[Adoption]:
    """Returns the decision for one stack. It is known in a preview, which reaches no
    phone and so takes a stack that the state lacks for new."""
    is_taken_over = swarm.end.has_taken_over(spec.name)
    state = asyncio.ensure_future(in_thread(program_state.reader()))

    async def decide() -> Adoption:
        saved = await state
        swarm_id = await swarm.init.id.future()
        if await is_taken_over.future():
            return Adoption(recorded={}, adopts_others=True)
        decision = from_state(spec, saved, swarm_id)
        if decision is None:
            return Adoption(recorded={}, adopts_others=False, is_swarm_unknown=not swarm_id)
        new = [name for name in _services(spec) if ("services", name) not in decision.recorded]
        if decision.adopts_others or not new or pulumi.runtime.is_dry_run():
            return decision
        # The memberships may first have to repair the swarm.
        await asyncio.gather(*(node_id.future() for node_id in swarm.node_ids.values()))
        access = await pulumi.Output.from_input(swarm.access.to_inputs()).future()
        running = await in_thread(_deployed, spec.name, new, access) if access else []
        if running:
            pulumi.info(f"{spec.name}: taking over the running {', '.join(running)}")
        return replace(decision, adopts_others=bool(running))

    return pulumi.Output.from_input(decide())


def from_state(
    spec: StackSpec, saved: Sequence[SavedResource], swarm_id: str | None
) -> Adoption | None:
    """Returns what the state decides; ``None`` if ``saved`` is not the state of this swarm."""
    if not any(resource.get("id") == swarm_id for resource in of_type(saved, "SwarmInit")):
        return None
    created = [
        (_KINDS[resource["type"]], resource["inputs"])
        for resource in saved
        if resource["type"] in _KINDS
    ]
    recorded = {(kind, str(inputs.get("name"))): False for kind, inputs in created}
    for noun in ("TemplatedContent", "TakenOver"):
        for inputs in (resource["inputs"] for resource in of_type(saved, noun)):
            if inputs["swarm_id"] == swarm_id:
                recorded[inputs["kind"], inputs["name"]] = noun == "TakenOver"
    # A run that was killed may have adopted only some of them.
    objects = [("services", name) for name in _services(spec)]
    objects += [
        ("networks", network.name) for network in spec.networks.values() if not network.external
    ]
    return Adoption(recorded=recorded, adopts_others=any(map(recorded.get, objects)))


def _services(spec: StackSpec) -> list[str]:
    # A job has only a rollout, which always adopts it.
    return [
        f"{spec.name}_{key}" for key, service in spec.services.items() if "job" not in service.mode
    ]


def _deployed(stack: str, services: Collection[str], access: Mapping[str, Any]) -> list[str]:
    try:
        with manager_of(access) as manager:
            return [
                name for name in leftovers.deployed_services(manager, stack) if name in services
            ]
    except PhoneError as error:
        raise pulumi.RunError(str(error)) from None
