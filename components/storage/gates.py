"""Blocks Swarm services whose start could damage their data, while `up` deploys other stacks.

Pulumi starts no operation after a failure. So a blocked stack fails the Pulumi program only after
all other stacks are deployed. The stack that `cloudlet update` targets is deployed first, so that
another stack's failure cannot keep it from starting.
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property, partial
from pathlib import Path
from typing import Any, Protocol

import pulumi

from components import pulumi_compat
from components.base.errors import CloudletError
from components.base.hook_threads import in_thread
from components.compose import StackSpec
from components.compose.identifiers import PROXY_STACKS
from components.dynamic import program_state
from components.history import notes
from components.images.versions.image_facts import Registries
from components.images.versions.lock_file import LockFile, unfinished
from components.placement import writers
from components.project import run_limit, run_log, run_options
from components.project.hints import hint
from components.remote import host_cache
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import manager_of
from components.services.stack_order import StackOrder, in_dependency_order
from components.state import identities
from components.state.stacks import DeployedService
from components.state.storage import DeployedVolumes

from .cluster import Cluster
from .downgrades import downgrade_inputs
from .downgrades.downgrade_check import DowngradeCheck, Ruling
from .downgrades.version_model import PlannedService
from .folders import folder_gate
from .folders.folder_gate import FolderGate, pinned_volumes
from .folders.importer import Manager
from .in_program import logger, resolved
from .updates.data_check import DataCheck, Decision
from .updates.swarm_lab import Site
from .volumes.volume_homes import Volumes
from .volumes.volume_labels import VolumeLabels

# A stack that has waited for a different one is registered within this time.
_REGISTRATION_SECONDS = 1.0

Gate = Callable[[Mapping[str, pulumi.Input[str]]], Mapping[str, pulumi.Input[pulumi.Resource]]]


class GatedStack(Protocol):
    """The attributes of a ``Stack`` that show how far it is deployed."""

    service_ids: pulumi.Output[dict[str, str]]
    prerequisites: Sequence[pulumi.Input[pulumi.Resource]]
    running_ids: Mapping[str, pulumi.Output[str]]
    unblocked: pulumi.Output[Any]


@dataclass(frozen=True)
class Homes:
    """The resources that choose each volume's phone, and label its node."""

    volumes: Volumes
    labels: VolumeLabels


@dataclass(frozen=True, kw_only=True)
class _Block:
    """The Swarm services that a data safety check blocks from starting, and the reasons."""

    services: Collection[str] = ()
    reasons: Sequence[str] = ()
    question: str = ""


class Gates:
    """Data safety checks. Each is a Pulumi output that delays or blocks the services awaiting it.

    ``stacks`` must have a stack before Pulumi evaluates its check.
    """

    def __init__(
        self,
        swarm: Cluster,
        plan: StackOrder,
        lock: LockFile,
        homes: asyncio.Future[Homes | None],
        registries: Registries | None = None,
    ) -> None:
        self._registries = registries
        self.stacks: dict[str, GatedStack] = {}
        self.handed_over: dict[str, Callable[[], Awaitable[Collection[str]]]] = {}
        """By stack, the services whose volumes a handover gives to that stack's services."""
        self.givers: dict[str, Callable[[], Awaitable[Mapping[str, Collection[str]]]]] = {}
        """By stack and service, the stacks whose services a handover stops for that service."""
        self._givers: dict[str, Collection[str]] = {}
        self._failures: dict[str, asyncio.Future[None]] = {}
        self._ending = asyncio.Lock()
        self.decisions: dict[str, Decision] = {}
        """What the rollouts of each stack with data must know, once it has passed."""
        self._specs: dict[str, StackSpec] = {}
        self.folders = FolderGate(self._specs, self._phones)
        self._swarm, self._plan, self._lock, self._homes = swarm, plan, lock, homes
        self._blocks: dict[str, asyncio.Future[_Block]] = {}
        self._is_real = not pulumi.runtime.is_dry_run() and not pulumi_compat.is_mocked()
        self._updating = run_options.current().updating
        self._first = plan.with_needs(self._updating)
        # As an Output, so that Pulumi waits for it before it deletes anything.
        self._removals = pulumi.Output.from_input(self._end_removed()) if self._is_real else None

    def know(self, spec: StackSpec) -> None:
        """Lets the other stacks' checks consider a stack that this run does not start."""
        self._specs[spec.name] = spec

    def add(self, spec: StackSpec) -> Gate | None:
        """Returns the data safety check that a Docker stack's services await; None if stateless."""
        stack = spec.name
        self._specs[stack] = spec
        has_folders = folder_gate.has_work(spec)
        two_writers = writers.refusals(spec, self._specs.values())
        if not (pinned_volumes(spec) or _has_versions(spec) or has_folders or two_writers):
            return None
        if not self._is_real:
            for line in two_writers:
                pulumi.warn(f"{line}. Until then, `up` holds {stack} back")
            folder_gate.announce(spec)
        return self._gate(stack, partial(self._decide, stack))

    def add_stateless(self, spec: StackSpec) -> Gate | None:
        """Returns the check of a stack for which :meth:`add` has none. It may have had data."""

        async def decide(services: Collection[str]) -> _Block:
            refusal = (await self._check_paths(spec)).refusal
            return _Block(services={*services}, reasons=[refusal]) if refusal else _Block()

        return None if spec.name in PROXY_STACKS else self._gate(spec.name, decide)

    def _gate(
        self, stack: str, decide: Callable[[Mapping[str, pulumi.Input[str]]], Awaitable[_Block]]
    ) -> Gate:
        if not self._is_real:
            # A saved plan must have the same dependencies as its `up`.
            return lambda images: dict.fromkeys(images, self._swarm.end)

        def gate(images: Mapping[str, pulumi.Input[str]]) -> dict[str, pulumi.Output[Any]]:
            self._blocks[stack] = asyncio.ensure_future(decide(images))
            failure = self._failures[stack] = asyncio.ensure_future(self._fail_if_held(stack))
            # As an Output, so that Pulumi waits for it, and reports its errors.
            pulumi.Output.from_input(self._end_incomplete_trial(stack))
            return {
                service: pulumi.Output.from_input(self._wait_at_gate(stack, service, failure))
                for service in images
            }

        return gate

    def after_removals(
        self, resource: pulumi.Input[pulumi.Resource]
    ) -> pulumi.Input[pulumi.Resource]:
        """Returns a dependency on ``resource`` that also waits until the updates of removed stacks
        have ended. Their rollback would revert what a rollout has sent meanwhile."""
        return resource if self._removals is None else self._removals.apply(lambda _: resource)

    def turn_of(self, stack: str) -> list[pulumi.Input[pulumi.Resource]]:
        """Returns dependencies that make ``stack`` wait for the target of `cloudlet update`."""

        async def after_update() -> pulumi.Resource:
            await self.stacks[self._updating].service_ids.future()
            return self._swarm.end

        waits = self._is_real and self._first and stack not in self._first
        return [pulumi.Output.from_input(after_update())] if waits else []

    async def _decide(self, stack: str, images: Mapping[str, pulumi.Input[str]]) -> _Block:
        spec, lock = self._specs[stack], self._lock.own(stack)
        if two_writers := writers.refusals(spec, self._specs.values()):
            return await self._block_all(stack, images, two_writers)
        if lock.update:
            return _Block(services={*images}, reasons=[unfinished(stack)])
        doubt = await self._check_volumes(spec)
        starting = {name: image for name, image in images.items() if name not in doubt.services}
        planned = downgrade_inputs.planned(spec, await resolved(starting), lock)
        # The check of paths finds such a file, too, but cannot name the mount that keeps its data.
        if shared_file := await self.folders.check_shared_files(spec):
            ruling = shared_file
        elif _has_versions(spec):
            ruling = await self._check_versions(spec, planned)
        else:
            ruling = await self._check_paths(spec)
        # The version check comes first: it detects a service that would switch to an empty volume.
        if not (doubt.services or ruling.refusal or ruling.question):
            ruling = await self.folders.check_releases(spec) or await self.folders.bring(stack)
        if not (doubt.services or ruling.refusal or ruling.question):
            ruling = await self._check_writers(spec)
        if ruling.refusal or ruling.question:
            reasons = [*doubt.reasons, ruling.refusal or "The question follows below."]
            return await self._block_all(stack, images, reasons, ruling.question)
        if blocked := await self._blocked_in_trial(stack, doubt):
            reason = f"the update of {stack} needs {', '.join(blocked)}, which cannot start now"
            return await self._block_all(stack, images, [*doubt.reasons, reason])
        if _has_versions(spec) and not doubt.services:
            await self._stop_removed(spec)
        return doubt

    async def _block_all(
        self, stack: str, services: Iterable[str], reasons: Sequence[str], question: str = ""
    ) -> _Block:
        """Blocks a whole stack. An interrupted update must not leave it stopped meanwhile."""
        if _has_versions(self._specs[stack]) and not self._is_refused(stack):
            try:
                await in_thread((await self._data_check).end_unfinished, stack)
            except CloudletError as error:
                reasons = [*reasons, str(error)]
        return _Block(services={*services}, reasons=reasons, question=question)

    def _is_refused(self, stack: str) -> bool:
        return bool(self.decisions.get(stack, Decision()).ruling.refusal)

    async def _blocked_in_trial(self, stack: str, own: _Block) -> list[str]:
        """Returns the blocked services without which the stack's trial could not end."""
        if not (trial := self.decisions.get(stack, Decision()).trial):
            return []
        needed = {*self._plan.with_needs(stack)} - {stack}
        blocks = [await self._blocks[name] for name in needed & self._blocks.keys()]
        return sorted(self._blocked_services([own, *blocks]).intersection(trial.awaited))

    async def _end_incomplete_trial(self, stack: str) -> None:
        """Ends a trial that lacks a rollout because of ``--target`` or ``--exclude``."""
        block = await self._blocks[stack]
        if block.services or not self.decisions.get(stack, Decision()).trial:
            return
        ids = self.stacks[stack].service_ids.future()
        # A rollout that has failed has ended the trial, and reported why.
        if isinstance((await asyncio.gather(ids, return_exceptions=True))[0], BaseException):
            return
        try:
            was_open = await in_thread((await self._data_check).end_unfinished, stack)
        except CloudletError as error:
            raise pulumi.RunError(str(error)) from None
        if was_open:
            raise pulumi.RunError(
                f"the update of {stack} needs all its services, but this run has not deployed all; "
                f"run `{hint('up')}` for the whole stack"
            )

    async def _end_removed(self) -> None:
        """Ends the unfinished updates of the stacks that have left the files, or have lost their
        last volume, and so have no check that would."""
        await self._swarm.stacks.complete
        state, specs = await in_thread(program_state.reader()), self._specs
        if not (records := DeployedVolumes.all(state)):
            return
        had_volumes = {group["stack"] for record in records for group in record.groups or ()}
        absent = {*identities.docker_stacks(state).values()} - specs.keys()
        left = had_volumes - {name for name, spec in specs.items() if pinned_volumes(spec)}
        removed = {name for name in absent | left if name and not run_limit.current().waits(name)}
        mounted = {volume for spec in specs.values() for volume in pinned_volumes(spec)}
        unused = {volume for record in records for volume in record.homes or ()} - mounted
        if (removed or unused) and not self._swarm.stacks.may_lack_stacks:
            data_check = await self._data_check
            try:
                await in_thread(data_check.end_removed, removed, mounted, unused)
            except CloudletError as error:
                # A stack that needs the volumes is held back by its own check.
                pulumi.warn(str(error))

    async def _check_versions(self, spec: StackSpec, planned: Sequence[PlannedService]) -> Ruling:
        decision = await in_thread((await self._data_check).check, spec, planned)
        self.decisions[spec.name] = decision
        for warning in decision.ruling.warnings:
            pulumi.warn(warning)
        return decision.ruling

    async def _check_paths(self, spec: StackSpec) -> Ruling:
        """Asks the phones only if the state does not show that the services have no data."""
        if spec.name in PROXY_STACKS:
            return Ruling()
        state = await in_thread(program_state.reader())
        stateless = {one.name for one in DeployedService.all(state) if not one.may_write_mounts}
        if self._of(spec.name) <= stateless:
            return Ruling()
        ruling = await in_thread((await self._data_check).check_paths, spec)
        for warning in ruling.warnings:
            pulumi.warn(warning)
        return ruling

    async def _check_writers(self, spec: StackSpec) -> Ruling:
        others = [*self._specs.values()]
        if not (shared := writers.shared_folders(spec, others)):
            return Ruling()
        return await in_thread((await self._data_check).check_writers, spec, shared, others)

    async def _stop_removed(self, spec: StackSpec) -> None:
        handed_over = self.handed_over.get(spec.name)
        known = await handed_over() if handed_over else ()
        try:
            stopped = await in_thread((await self._data_check).stop_removed, spec, known)
        except PhoneError as error:
            raise pulumi.RunError(str(error)) from None
        for name in stopped:
            pulumi.info(f"{name} stops first, because a new service may use its volume")

    async def _check_volumes(self, spec: StackSpec) -> _Block:
        """Blocks a stack's services that mount volumes, and their dependents, if several phones
        have a copy of one of the stack's volumes and it is unclear which copy is current."""
        homes = await self._homes
        doubts = (await homes.volumes.doubts.future() if homes else None) or {}
        if not (
            reasons := [doubts[volume] for volume in sorted(pinned_volumes(spec) & doubts.keys())]
        ):
            return _Block()
        pinned = [
            f"{spec.name}_{key}" for key, service in spec.services.items() if service.pinned_volumes
        ]
        return _Block(services=with_dependents(self._specs, self._plan, pinned), reasons=reasons)

    @cached_property
    def _data_check(self) -> asyncio.Future[DataCheck]:
        async def when_homes_are_labelled() -> DataCheck:
            hosts, manager, homes = await self._phones()
            # A waiting stack's service is no removed one, even if its file lacks it.
            waiting = run_limit.current().waiting_services
            declared = [*downgrade_inputs.declared(self._specs.values()), *waiting]
            # Only a task's own phone has its ports, and the results of its health check.
            host_cache.remember_all(hosts)
            site = Site(hosts=hosts, manager=manager, echo=logger(), show=logger(is_status=True))
            check = DowngradeCheck(hosts, manager, declared, homes, self._registries)
            return DataCheck(site, check, run_options.current(), self._first)

        return asyncio.ensure_future(when_homes_are_labelled())

    async def _phones(self) -> tuple[dict[str, Host], Manager, dict[str, list[str]]]:
        """Waits until the node labels that tie volumes to phones are set. Returns the phones' SSH
        hosts, a function that connects to a Swarm manager, and the phones of each volume."""
        swarm, made = self._swarm, await self._homes
        await resolved({"nodes": swarm.node_ids, "labels": made and made.labels.id})
        homes = made.volumes.homes if made else dict[str, list[str]]()
        known = await resolved({"hosts": swarm.hosts, "homes": homes})
        return (
            {name: Host.from_inputs(host) for name, host in known["hosts"].items()},
            partial(manager_of, await resolved(swarm.access.to_inputs())),
            known["homes"],
        )

    async def _wait_at_gate(
        self, stack: str, service: str, failure: Awaitable[None]
    ) -> pulumi.Resource:
        if service in (await self._blocks[stack]).services:
            await failure
        # Every service depends on this already, so the state's graph does not change.
        return self._swarm.end

    async def _fail_if_held(self, stack: str) -> None:
        if not (await self._blocks[stack]).services:
            return
        # The refusal does not come if a different stack fails first.
        pulumi.info(f"{stack} is held back by a check of its data")
        # The other stacks wait for those of an update, and so never start if one of these is
        # blocked.
        is_first = stack in self._first
        names = [*(self._first if is_first else self._plan.order)]
        if stack not in names:
            names.append(stack)
        while True:
            blocks = await self._blocks_of(names)
            await self._learn_givers(names)
            await self._wait_for_others(self._blocked_services(blocks), names)
            if is_first or not (further := await self._unblocked_stacks(names)):
                await self._end_held_trials(self._blocked_services(blocks))
                raise self._refusal(stack, blocks)
            names += further

    async def _blocks_of(self, stacks: Collection[str]) -> list[_Block]:
        # A program may create a stack without data while this waits.
        return [await block for name, block in [*self._blocks.items()] if name in stacks]

    async def _end_held_trials(self, held: Collection[str]) -> None:
        """Ends the trials that wait for a blocked service, and have paused their stacks."""
        stacks = {name for name in self._specs if self._of(name) & {*held}}
        async with self._ending:
            for name in sorted(stacks):
                if self.decisions.get(name, Decision()).trial:
                    try:
                        await in_thread((await self._data_check).end_unfinished, name)
                    except CloudletError as error:
                        pulumi.warn(str(error))

    async def _unblocked_stacks(self, known: Collection[str]) -> list[str]:
        """Returns the further stacks that wait for nothing now. Only Pulumi knows whether a stack
        outside the plan depends on a blocked one, and so would never start."""
        others = {
            name: asyncio.ensure_future(stack.unblocked.future())
            for name, stack in self.stacks.items()
            if name not in known
        }
        if others:
            await asyncio.wait(others.values(), timeout=_REGISTRATION_SECONDS)
        return [name for name, unblocked in others.items() if unblocked.done()]

    async def refuse_if_held(self, stack: str, others: Collection[str]) -> None:
        """Raises pulumi.RunError at once if one of these stacks is blocked. It does not wait for a
        stack that may itself wait for ``stack``."""
        independent = self._first or self._plan.order
        names = [stack, *(name for name in others if name in independent)]
        blocks = await self._blocks_of(names)
        if any(block.services for block in blocks):
            raise self._refusal(stack, blocks)

    async def wait_for_givers(self, stack: str, service: str) -> None:
        """Blocks a service like those of a blocked stack, if a handover would stop a service of
        that stack for it. It does not wait for a stack that may itself wait for ``stack``."""
        await self._learn_givers([stack])
        if not self._is_real or service not in self._givers:
            return
        independent = self._first if stack in self._first else self._plan.order
        names = {stack, *independent}
        if not names.issuperset(self._givers[service]):
            names.update(await self._unblocked_stacks(names))
        await self._learn_givers(names)
        blocks = {name: await self._blocks[name] for name in self._sources(service, names)}
        for name, block in blocks.items():
            if service in self._blocked_services([block]):
                await self._failures[name]

    async def _learn_givers(self, stacks: Collection[str]) -> None:
        for name in self.givers.keys() & {*stacks}:
            self._givers |= await self.givers[name]()

    def _sources(self, service: str, stacks: Collection[str]) -> list[str]:
        """Returns those of the stacks whose check could block the service."""
        return [
            name
            for name in self._blocks
            if name in stacks
            and service in self._blocked_services([_Block(services=self._of(name))])
        ]

    def _of(self, stack: str) -> set[str]:
        return {f"{stack}_{key}" for key in self._specs[stack].services}

    def _blocked_services(self, blocks: Sequence[_Block]) -> set[str]:
        """Returns the blocked services, their dependents, and the successors that would stop a
        service in a stack of any of these."""
        held, further = set[str](), {service for block in blocks for service in block.services}
        while further:
            held = with_dependents(self._specs, self._plan, held | further)
            stacks = {name for name in self._specs if held & self._of(name)}
            further = {name for name, of in self._givers.items() if stacks.intersection(of)} - held
        return held

    def _refusal(self, stack: str, blocks: Sequence[_Block]) -> pulumi.RunError:
        held = self._blocked_services(blocks)
        if questions := [block.question for block in blocks if block.question]:
            _write_question("\n".join(questions))
        stacks = [
            name
            for name, spec in self._specs.items()
            if held & {*downgrade_inputs.declared([spec])}
        ]
        notes.add(notes.NoteKind.REFUSED, *stacks)
        headline = f"`up` has not deployed {', '.join(stacks)}, because you must decide about data:"
        reasons = (reason for block in blocks for reason in block.reasons)
        error = pulumi.RunError("\n".join([headline, *dict.fromkeys(reasons)]))
        # A blocked successor's stack may have no check, and so no error to log.
        if stack == next((name for name in stacks if name in self._blocks), stacks[0]):
            run_log.failure_in_pulumi("program", error)
        return error

    async def _wait_for_others(self, held: Collection[str], stacks: Sequence[str]) -> None:
        others = [
            running
            for name in stacks
            for key, running in self.stacks[name].running_ids.items()
            if f"{name}_{key}" not in held
        ]
        labels = [homes.labels.id] if (homes := await self._homes) else []
        await asyncio.gather(*(output.future() for output in (*labels, *others)))
        # The program's end would cancel their hooks, which Pulumi reports as further errors.
        for resource in (
            resource for name in stacks for resource in self.stacks[name].prerequisites
        ):
            await pulumi.Output.from_input(resource).apply(lambda resolved: resolved.urn).future()


def with_dependents(
    specs: Mapping[str, StackSpec], plan: StackOrder, services: Iterable[str]
) -> set[str]:
    """Returns the Swarm names of ``services`` and of all services that depend on them."""
    dependents = {*services}
    for name in dict.fromkeys((*plan.order, *specs)):
        for service in in_dependency_order(specs[name].services):
            dependencies = (f"{name}_{key}" for key in service.depends_on)
            if dependents & {*dependencies, *plan.awaited.get((name, service.name), ())}:
                dependents.add(f"{name}_{service.name}")
    return dependents


def _write_question(text: str) -> None:
    Path(run_options.current().question_file).write_text(text, "utf-8")


def _has_versions(spec: StackSpec) -> bool:
    return spec.name not in PROXY_STACKS and downgrade_inputs.has_data(spec)
