"""Compares the swarm with the state and the files, before any stack of an `up` changes."""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, cast

import pulumi
from pulumi.output import UNKNOWN

from components.base.hook_threads import in_thread
from components.compose import Content, StackSpec
from components.dynamic import program_state
from components.handover import name_plan, network_plan
from components.project import run_limit
from components.remote.ssh import PhoneError
from components.remote.swarm_api import Access, manager_of
from components.services.specs import marks
from components.state import identities
from components.state.records import Saved
from components.state.stacks import DeployedService, DockerObject
from components.storage.declared_stacks import DeclaredStacks
from components.storage.in_program import logger

from . import sweep
from .ledger import Ledger, LedgerProps, marks_of
from .objects import (
    Found,
    Wanted,
    external_names,
    recorded_in,
    undeletable_ids,
    unshared_ids,
    wanted_by,
)
from .verdict import Verdict, judge


@dataclass(frozen=True, kw_only=True)
class _Stack:
    wanted: Sequence[Wanted]
    external: set[tuple[str, str]]


class Inventory:
    """The objects of one swarm that Pulumi's state lacks. A preview reaches no phone, and so finds
    none. ``node_ids`` are known when the memberships have repaired the swarm."""

    def __init__(
        self, access: Access, stacks: DeclaredStacks, node_ids: Mapping[str, pulumi.Output[str]]
    ) -> None:
        self._access, self._declared, self._node_ids = access, stacks, node_ids
        self._stacks: dict[str, _Stack] = {}
        # By kind and name without the hash, the secrets and configs whose data is known by now.
        self._resolved: dict[tuple[str, str], Wanted] = {}
        self._deployed: list[pulumi.Output[Any]] = []
        # By the number of stacks, because a program may declare one late.
        self._verdicts: dict[int, asyncio.Future[Verdict]] = {}
        # As an Output, so that Pulumi waits for it, even if the files have no stack.
        pulumi.Output.from_input(self._remove_released())

    def add(self, spec: StackSpec, late: Sequence[Content]) -> None:
        """Registers a stack. The data of its ``late`` secrets and configs is not known yet."""
        self._stacks[spec.name] = _Stack(
            wanted=[*wanted_by(spec, late)], external=external_names(spec)
        )

    def resolve(self, content: Wanted) -> None:
        """Records which version of a secret or config a stack wants."""
        self._resolved[content.kind, marks.stem(content.mark)] = content

    def ends_after(self, deployed: pulumi.Output[Any]) -> None:
        """Keeps the strays that are in use until a stack is ``deployed``: it may roll back."""
        self._deployed.append(deployed)

    async def verdict(self) -> Verdict:
        """Returns what is left when the unused strays are gone. Raises pulumi.RunError."""
        await self._declared.complete
        if (count := len(self._stacks)) not in self._verdicts:
            # After an error in the program, an absent stack is no removed one. And once a stack is
            # being deployed, the swarm has new objects that the saved state lacks.
            removes = not self._declared.may_lack_stacks and not self._verdicts
            stacks = [*self._stacks.values()]
            self._verdicts[count] = asyncio.ensure_future(self._judge(stacks, removes=removes))
        return await self._verdicts[count]

    def ledger(self, stack: str) -> pulumi.Input[LedgerProps]:
        """Returns the input of a stack's ``Compatibility``."""
        if pulumi.runtime.is_dry_run():
            # Only the swarm knows, and a saved plan must allow any answer.
            return cast("Any", UNKNOWN)

        async def entries() -> LedgerProps:
            verdict, saved = await self.verdict(), await self._saved()
            wanted, swarm_id = self._stacks[stack].wanted, await self._swarm_id()
            recorded = recorded_in(identities.stack(saved, swarm_id, stack))
            # An object that has become external is the user's from now on.
            external = {name for one in self._stacks.values() for name in one.external}
            kept = {old.docker_id for old in recorded if (old.kind, old.name) in external}
            deleted = unshared_ids(saved) - kept
            # Each stack enters all unrecorded objects, because theirs may have left the files.
            ids = Ledger.read(saved).ids_among(recorded, wanted, deleted) | verdict.own
            strays = sorted(map(sweep.entry, verdict.strays))
            return LedgerProps(marks=marks_of(wanted), ids=sorted(ids), strays=strays)

        return pulumi.Output.from_input(entries())

    async def _swarm_id(self) -> str | None:
        return await pulumi.Output.from_input(self._access.swarm_id).future()

    async def _saved(self) -> Saved:
        return identities.of_stacks(await in_thread(program_state.reader()), await self._swarm_id())

    async def _judge(self, stacks: Sequence[_Stack], *, removes: bool) -> Verdict:
        if pulumi.runtime.is_dry_run():
            return Verdict()
        state, saved = await in_thread(program_state.reader()), await self._saved()
        wanted = [new for stack in stacks for new in stack.wanted]
        # A swarm that the state lacks is new, or is taken over with all of its stacks.
        if not identities.has_swarm(state, await self._swarm_id()) or _is_settled(saved, wanted):
            return Verdict()
        # The stacks will refuse such an edit before they change anything.
        if any(name_plan.problems(name_plan.holders(saved), self._declared.specs.values())):
            removes = False
        await asyncio.gather(*(node_id.future() for node_id in self._node_ids.values()))
        external = {name for stack in stacks for name in stack.external}
        echo = logger()

        def run(connect: sweep.Connect) -> Verdict:
            with connect() as manager:
                verdict = judge(sweep.list_objects(manager), saved, wanted, external)
            verdict = replace(
                verdict, strays=_of_run(verdict.strays), unfinished=_of_run(verdict.unfinished)
            )
            return sweep.begin(connect, verdict, echo) if removes else replace(verdict, strays=())

        return await self._in_swarm(run)

    async def _remove_released(self) -> None:
        verdict = await self.verdict()
        if not verdict.own:
            return
        ends = (deployed.is_known() for deployed in self._deployed)
        # A stack reports its own failure.
        has_succeeded = all(
            end is True for end in await asyncio.gather(*ends, return_exceptions=True)
        )
        if not has_succeeded or self._declared.may_lack_stacks:
            return
        stacks, echo = [*self._stacks.values()], logger()
        wanted = [
            self._resolved.get((new.kind, new.name), new) if new.is_late else new
            for stack in stacks
            for new in stack.wanted
        ]
        external = {name for stack in stacks for name in stack.external}
        strays = _of_run(verdict.unwanted(wanted, external))

        def run(connect: sweep.Connect) -> None:
            with connect() as manager:
                removed = sweep.remove_unused(manager, map(sweep.entry, strays), echo)
            for stray in strays:
                if stray.id not in removed:
                    echo(f"{stray} is in no file, but stays as long as something uses it")

        if strays:
            await self._in_swarm(run)

    async def _in_swarm[T](self, run: Callable[[sweep.Connect], T]) -> T:
        access = await pulumi.Output.from_input(self._access.to_inputs()).future()
        if access is None:
            # Only with --continue-on-error.
            raise pulumi.RunError("the swarm is not ready, so no stack is changed")
        try:
            return await in_thread(run, partial(manager_of, access))
        except PhoneError as error:
            raise pulumi.RunError(str(error)) from None


def _of_run(objects: Sequence[Found]) -> list[Found]:
    """Returns the objects without those of the stacks that a limited run leaves alone."""
    limit = run_limit.current()
    return [found for found in objects if not limit.waits(found.stack)]


def _is_settled(saved: Saved, wanted: Sequence[Wanted]) -> bool:
    """Returns whether the state alone shows that the swarm needs no repair."""
    services = {old.id for old in DockerObject.all(saved) if old.kind == "services"}
    rolled_out = {one.service_id for one in DeployedService.all(saved) if not one.awaits_successor}
    return (
        Ledger.read(saved).agrees_with(recorded_in(saved), wanted)
        # A rollout is a service's last resource to be created, and its first to be deleted.
        and services <= rolled_out
        and not undeletable_ids(saved)
        # The successor of such a network has the same name.
        and not network_plan.endangered(saved)
    )
