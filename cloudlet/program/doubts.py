"""Holds back the services whose data is in doubt, so that `up` still deploys the other stacks.

Pulumi starts no step after a failure. So these services wait until all others are done, and only
then does the program fail.
"""

import asyncio
from collections.abc import Collection, Mapping

import pulumi

from components.compose import StackSpec
from components.project import run_log
from components.services.stack_order import StackOrder
from components.stack import Stack
from components.volumes.volume_homes import Volumes
from components.volumes.volume_labels import VolumeLabels


class Gates:
    """The program adds each stack to ``stacks``. Pulumi looks at a gate only after that."""

    def __init__(
        self,
        specs: Mapping[str, StackSpec],
        plan: StackOrder,
        volumes: Volumes,
        labels: VolumeLabels,
    ) -> None:
        self.stacks: dict[str, Stack] = {}
        self._specs, self._plan, self._volumes, self._labels = specs, plan, volumes, labels

    def of(self, stack: str) -> pulumi.Input[pulumi.Resource]:
        """What the stack's services with volumes depend on: the labels, unless there is a doubt."""
        if pulumi.runtime.is_dry_run() or not _pinned_volumes(self._specs[stack]):
            return self._labels
        return pulumi.Output.from_input(self._pass(stack))

    async def _pass(self, stack: str) -> pulumi.Resource:
        doubts = await self._volumes.doubts.future() or {}
        if not doubts.keys() & _pinned_volumes(self._specs[stack]):
            return self._labels
        held = held_stacks(self._specs, self._plan, doubts)
        others = [each.service_ids for name, each in self.stacks.items() if name not in held]
        await asyncio.gather(*(each.future() for each in (self._labels.id, *others)))
        headline = f"`up` has not deployed {', '.join(held)}, because you must decide about data:"
        error = pulumi.RunError("\n".join([headline, *dict.fromkeys(doubts.values())]))
        if stack == held[0]:
            run_log.failure_in_pulumi("program", error)
        raise error


def held_stacks(
    specs: Mapping[str, StackSpec], plan: StackOrder, volumes: Collection[str]
) -> list[str]:
    """The stacks with one of these volumes, and those that wait for a service of such a stack."""
    held: list[str] = []
    for name in plan.order:
        services = {f"{other}_{key}" for other in held for key in specs[other].services}
        awaited = {it for key in specs[name].services for it in plan.awaited.get((name, key), ())}
        if awaited & services or _pinned_volumes(specs[name]) & {*volumes}:
            held.append(name)
    return held


def _pinned_volumes(spec: StackSpec) -> set[str]:
    return {volume for service in spec.services.values() for volume in service.pinned_volumes}
