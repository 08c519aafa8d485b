"""Decides for each Docker object of a stack whether Pulumi creates it or adopts it.

An object keeps the type of resource that it has in the state, because Pulumi would delete it with
the old resource. Any other object is adopted if the swarm has it, or if its whole stack is taken
over: the stack ran before the state existed, ``retain_on_delete`` has kept it, or somebody has
deployed it by hand.

An object that only the state has is made again by a ``TakenOver``: the docker provider would see no
change.
"""

import asyncio
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import cast

import pulumi

from components.base.hook_threads import in_thread
from components.compose import StackSpec
from components.dynamic import program_state
from components.remote.swarm_objects import ServiceSpec
from components.services import leftovers
from components.state import identities
from components.state.records import Saved
from components.state.stacks import DockerObject
from components.swarm import Swarm
from components.unrecorded.objects import Wanted
from components.unrecorded.verdict import Verdict


@dataclass(frozen=True, kw_only=True)
class Adoption:
    """``recorded`` says, by kind and Docker name, whether an object of the state was adopted.
    ``missing`` has the ids of those that the swarm lacks."""

    recorded: Mapping[tuple[str, str], bool]
    missing: Mapping[tuple[str, str], str] = frozendict()
    verdict: Verdict = field(default_factory=Verdict)
    is_taken_over: bool = False
    is_swarm_unknown: bool = False  # in the preview of a new swarm

    def adopts(self, wanted: Wanted) -> bool:
        is_found = self.verdict.adoptable(wanted) is not None
        is_adopted = self.recorded.get((wanted.kind, wanted.name), self.is_taken_over or is_found)
        return is_adopted or self.missing_id(wanted) is not None

    def missing_id(self, wanted: Wanted) -> str | None:
        """Returns the id of an object to make again, unless somebody else has taken its name."""
        key = (wanted.kind, wanted.name)
        is_free = key not in self.verdict.unrecorded or self.verdict.adoptable(wanted)
        return self.missing.get(key) if is_free else None


def adoption(spec: StackSpec, swarm: Swarm) -> pulumi.Output[Adoption]:
    """Returns the decision for one stack. It is known in a preview, which reaches no
    phone and so takes a stack that the state lacks for new."""
    is_taken_over = swarm.end.has_taken_over(spec.name)
    state = asyncio.ensure_future(in_thread(program_state.reader()))

    async def decide() -> Adoption:
        saved, swarm_id = await state, await swarm.init.id.future()
        verdict = await swarm.inventory.verdict()
        if await is_taken_over.future():
            return Adoption(recorded={}, verdict=verdict, is_taken_over=True)
        if running := others_services(spec, verdict):
            pulumi.info(f"{spec.name}: taking over the running {', '.join(running)}")
        recorded = from_state(saved, swarm_id)
        return Adoption(
            recorded={key: old.is_adopted for key, old in recorded.items()},
            missing={key: old.id for key, old in recorded.items() if old.id in verdict.missing},
            verdict=verdict,
            is_taken_over=bool(running),
            is_swarm_unknown=not swarm_id,
        )

    return pulumi.Output.from_input(decide())


def from_state(saved: Saved, swarm_id: str | None) -> dict[tuple[str, str], DockerObject]:
    """Returns the objects of one swarm by kind and Docker name."""
    objects = DockerObject.all(identities.of_stacks(saved, swarm_id))
    # A failed run may have moved only a part of a stack to a new swarm.
    recorded = [old for old in objects if old.swarm_id in (None, swarm_id)]
    # Until a run has succeeded, the state has a missing object beside its adopted successor.
    recorded.sort(key=lambda old: old.is_adopted)
    return {(old.kind, old.name): old for old in recorded}


def others_services(spec: StackSpec, verdict: Verdict) -> list[str]:
    """Returns the stack's services that run, although no run with this state has made them."""
    found = (verdict.unrecorded.get(("services", f"{spec.name}_{key}")) for key in spec.services)
    return sorted(
        service.name
        for service in found
        if service and service.stack == spec.name and service.id not in verdict.own
        if leftovers.is_deployed(cast("ServiceSpec", service.spec))
    )
