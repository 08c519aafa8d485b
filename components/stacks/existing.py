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
        found = from_state(spec, saved, swarm_id)
        if found is None:
            return Adoption(recorded={}, adopts_others=False, is_swarm_unknown=not swarm_id)
        new = [it for it in _services(spec) if ("services", it) not in found.recorded]
        if found.adopts_others or not new or pulumi.runtime.is_dry_run():
            return found
        # The memberships may first have to repair the swarm.
        await asyncio.gather(*(it.future() for it in swarm.node_ids.values()))
        access = await pulumi.Output.from_input(swarm.access.to_inputs()).future()
        running = await in_thread(_deployed, spec.name, new, access) if access else []
        if running:
            pulumi.info(f"{spec.name}: taking over the running {', '.join(running)}")
        return replace(found, adopts_others=bool(running))

    return pulumi.Output.from_input(decide())


def from_state(
    spec: StackSpec, saved: Sequence[SavedResource], swarm_id: str | None
) -> Adoption | None:
    """Returns what the state decides; ``None`` if ``saved`` is not the state of this swarm."""
    if not any(it.get("id") == swarm_id for it in of_type(saved, "SwarmInit")):
        return None
    created = [(_KINDS[it["type"]], it["inputs"]) for it in saved if it["type"] in _KINDS]
    recorded = {(kind, str(inputs.get("name"))): False for kind, inputs in created}
    for noun in ("TemplatedContent", "TakenOver"):
        for inputs in (it["inputs"] for it in of_type(saved, noun)):
            if inputs["swarm_id"] == swarm_id:
                recorded[inputs["kind"], inputs["name"]] = noun == "TakenOver"
    # A run that was killed may have adopted only some of them.
    own = [("services", it) for it in _services(spec)]
    own += [("networks", it.name) for it in spec.networks.values() if not it.external]
    return Adoption(recorded=recorded, adopts_others=any(map(recorded.get, own)))


def _services(spec: StackSpec) -> list[str]:
    # A job has only a rollout, which always adopts it.
    return [f"{spec.name}_{key}" for key, it in spec.services.items() if "job" not in it.mode]


def _deployed(stack: str, services: Collection[str], access: Mapping[str, Any]) -> list[str]:
    try:
        with manager_of(access) as manager:
            return [it for it in leftovers.deployed_services(manager, stack) if it in services]
    except PhoneError as error:
        raise pulumi.RunError(str(error)) from None
