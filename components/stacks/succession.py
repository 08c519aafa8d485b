"""Connects a stack's resources with the handovers of this `up`."""

import asyncio
from collections.abc import Awaitable, Collection, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Any

import pulumi

from components.base.hook_threads import in_thread
from components.compose import Network, Service, StackSpec
from components.compose.identifiers import NAMESPACE_LABEL
from components.compose.model import services_by_name
from components.compose.secret_places import masked
from components.dynamic import aliases, program_state
from components.handover import limited, name_plan, network_plan, networks, service_plan
from components.handover.claims import Claims
from components.handover.services import HandoverProps
from components.handover.unfinished import Watch, left_stopped
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import manager_of, update_spec
from components.run import shared
from components.services.held_spec import OldNetworks
from components.state import identities
from components.state.records import Saved
from components.state.stacks import ServiceRecord
from components.swarm import Swarm
from components.unrecorded.ledger import Ledger
from components.unrecorded.objects import Found, Wanted
from components.unrecorded.verdict import Verdict


@dataclass(frozen=True, kw_only=True)
class _Plans:
    """What the stacks of one swarm take over. ``saved`` has their resources in the state."""

    saved: Saved
    specs: Mapping[str, StackSpec]
    services: service_plan.ServicePlan
    networks: network_plan.NetworkPlan
    verdict: Verdict
    holders: Mapping[tuple[str, str], name_plan.Holder]
    forced: Collection[str]
    """The services that need a rollout even if their own definition is unchanged."""
    converted: Collection[str]
    """The services whose stack has changed between ``file:`` and ``compose:``."""
    deleted: OldNetworks
    """The networks that are deleted for a successor."""
    detached: Collection[str]
    """The services of those networks."""

    @property
    def has_work(self) -> bool:
        """Whether this `up` or an earlier one may stop a service."""
        return bool(self.services.handovers or self.forced or self.networks.removed)

    @property
    def guarded_stacks(self) -> list[str]:
        """The stacks whose images' volumes get names."""
        return sorted(spec.name for spec in self.specs.values() if spec.image_volumes)


class _Cache(dict[Swarm, dict[int, asyncio.Future[_Plans]]]):
    """By the swarm and the number of its stacks, because a program may declare one late."""


class Succession:
    """What one stack takes over. Call the plain methods only when :meth:`before` is known."""

    def __init__(self, swarm: Swarm, spec: StackSpec) -> None:
        self._swarm, self._spec = swarm, spec
        self._cleared: set[str] = set()
        self._future = asyncio.ensure_future(self._plan())
        self._output = pulumi.Output.from_input(self._announce())
        swarm.storage.gates.handed_over[spec.name] = self._volumes_predecessors
        swarm.storage.gates.givers[spec.name] = self._givers

    def before[T](self, value: pulumi.Output[T]) -> pulumi.Output[T]:
        """Returns an Output that has ``value`` once the handovers are planned."""
        return self._output.apply(lambda _: value)

    def handover(self, service: str) -> pulumi.Output[HandoverProps | None]:
        """Returns the input ``handover`` of a service's rollout. It is known only when no stack of
        the service's predecessors is blocked, because such a stack must stay as it is."""

        async def when_given(_planned: object) -> HandoverProps | None:
            if self.is_successor(service):
                await self._swarm.storage.gates.wait_for_givers(self._spec.name, service)
            return _props(self._plans, service)

        return self._output.apply(when_given)

    def predecessors(self, service: str) -> pulumi.Output[Mapping[str, str] | None]:
        """Returns what a service's ``Drain`` must record."""
        return self._output.apply(lambda _: self._plans.services.stopped.get(service))

    def is_successor(self, service: str) -> bool:
        return any(step.successor == service for step in self._plans.services.handovers)

    def aliases(self, kind: str, docker_name: str, resource: str) -> list[str]:
        """Returns the aliases of the ``resource`` for a service, secret or config."""
        holder = self._plans.holders.get((kind, docker_name))
        return [holder.urn] if holder and not holder.urn.endswith(f"::{resource}") else []

    def moved(
        self, service: str, parent: pulumi.Resource, kind: type[ServiceRecord], name: str
    ) -> pulumi.ResourceOptions | None:
        """Returns the alias of a service's dynamic resource. The service ``b_c`` of the stack ``a``
        has the same name in Docker as ``c`` of ``a_b``."""
        if service.count("_") == 1:
            return None

        async def find(_state: Saved) -> list[ServiceRecord]:
            saved = (await self._future).saved
            stacks = identities.docker_stacks(saved)
            records = (old for old in kind.all(saved) if old.name == service)
            return [old for old in records if stacks[old.parent] != self._spec.name]

        return aliases.from_state(kind, name, parent, find)

    async def relabel(self, kind: str, docker_name: str, docker_id: str) -> str:
        """Gives a secret or config of a different stack this stack's label. Returns its id."""
        plans, key = self._plans, (kind, docker_name)
        holder = plans.holders.get(key) or plans.verdict.unrecorded.get(key)
        if holder and holder.stack != self._spec.name and not pulumi.runtime.is_dry_run():
            await in_thread(
                _set_stack, await self._access(), f"/{kind}/{docker_id}", self._spec.name
            )
        return docker_id

    def network_name(self, network: Network, stem: str, suffix: str) -> tuple[str, list[str]]:
        """Returns the name of a network's resource, and its aliases."""
        return self._plans.networks.resource_name(network, stem, suffix)

    def current_network(self, network: Network) -> network_plan.SavedNetwork | None:
        """Returns the network's resource in the state, unless the network must be created."""
        return self._plans.networks.current.get(network.name)

    def has_predecessor(self, network: Network) -> bool:
        return bool(self._plans.networks.predecessors(network))

    def endangered_networks(self) -> pulumi.Output[list[str] | None]:
        """Returns what the stack's ``Compatibility`` must record before a network is deleted."""

        def find(_planned: object) -> list[str] | None:
            plan, networks = self._plans.networks, self._spec.networks.values()
            new = [made for made in networks if not made.external and made.name not in plan.current]
            return sorted({old.docker_id for made in new for old in plan.candidates(made)}) or None

        return self._output.apply(find)

    def watch(self) -> pulumi.Output[Any]:
        """Returns what the providers' process must know before anything stops, to start it again at
        the end of the run. The stack's ``Compatibility`` takes it there."""

        async def find(_planned: object) -> Watch | None:
            plans = self._plans
            if pulumi.runtime.is_dry_run() or not plans.has_work:
                return None
            services = sorted({*plans.services.may_be_stopped, *plans.detached})
            return Watch(access=await self._access(), services=services)

        return self._output.apply(find).apply(lambda found: found and pulumi.Output.secret(found))

    async def when_allowed(self, network: Network, check: pulumi.Resource) -> pulumi.Resource:
        """Returns ``check`` when no stack that uses the network or its predecessors is blocked:
        such a stack would not start its services again. Raises pulumi.RunError."""
        plans = await self._future
        if old := plans.networks.predecessors(network):
            names = {network.name, *(predecessor.name for predecessor in old)}
            users = [name for name, spec in plans.specs.items() if names & _network_names(spec)]
            await self._swarm.storage.gates.refuse_if_held(self._spec.name, users)
        return check

    async def clear_for(self, network: Network, own_id: str = "") -> None:
        """Deletes the networks that have this one's name or subnet. Raises pulumi.RunError."""
        plans = self._plans
        self._cleared.add(network.name)
        removed = {old.docker_id for old in plans.networks.candidates(network)} - {own_id}
        if not removed or self._swarm.stacks.may_lack_stacks:
            return
        staying = services_by_name(plans.specs).keys()
        hosts = await pulumi.Output.all(**self._swarm.hosts).future() or {}
        lab = networks.Lab(
            access=await self._access(),
            hosts={name: Host.from_inputs(host) for name, host in hosts.items()},
            removed=removed,
            services={*plans.services.known, *staying},
            staying=staying,
            guarded_stacks=plans.guarded_stacks,
        )
        try:
            await in_thread(networks.clear_for, network, lab)
        except PhoneError as error:
            raise pulumi.RunError(f"stacks.{self._spec.name}: {error}") from None

    async def when_cleared(self, network: Network, docker_id: str) -> str:
        """Returns a network's id when its predecessors are gone. No hook runs for an adopted
        network, or for one that a failed `up` has created; Swarm allocates it afterwards."""
        is_new = network.name not in self._plans.networks.current
        is_due = network.name not in self._cleared and (is_new or self.has_predecessor(network))
        if is_due and not pulumi.runtime.is_dry_run():
            await self.clear_for(network, docker_id)
        return docker_id

    @property
    def _plans(self) -> _Plans:
        return self._future.result()

    async def _access(self) -> dict[str, Any]:
        return await pulumi.Output.from_input(self._swarm.access.to_inputs()).future() or {}

    async def _volumes_predecessors(self) -> set[str]:
        services = services_by_name({self._spec.name: self._spec})
        steps = (await self._future).services.handovers
        return {step.predecessor for step in steps if step.volumes and step.successor in services}

    async def _givers(self) -> dict[str, set[str]]:
        plans = await self._future
        own = services_by_name({self._spec.name: self._spec})
        steps = [step for step in plans.services.handovers if step.successor in own]
        stacks = service_plan.stacks_of(plans.saved) if steps else {}
        givers: dict[str, set[str]] = {}
        for step in steps:
            givers.setdefault(step.successor, set()).add(stacks[step.predecessor])
        return givers

    async def _plan(self) -> _Plans:
        swarm = self._swarm
        state = await in_thread(program_state.reader())
        swarm_id = await swarm.init.id.future()
        await swarm.stacks.complete
        planned = shared(_Cache).setdefault(swarm, {})
        if (count := len(swarm.stacks.specs)) not in planned:
            saved, specs = limited.without_waiting(
                identities.of_stacks(state, swarm_id), swarm.stacks.specs
            )
            planned[count] = asyncio.ensure_future(self._compare(saved, specs, [*planned.values()]))
        return await planned[count]

    async def _compare(
        self, saved: Saved, specs: Mapping[str, StackSpec], earlier: Collection[Awaitable[_Plans]]
    ) -> _Plans:
        verdict = await self._swarm.inventory.verdict()
        plans = _plans_for(saved, specs, verdict)
        if self._swarm.stacks.may_lack_stacks:
            # After an error in the program, an absent stack is no removed one.
            return replace(plans, services=replace(plans.services, handovers=()))
        # A stack that is declared late has counted as removed until now.
        stopped = [(await before).services.may_be_stopped for before in earlier]
        return replace(plans, forced={*plans.forced}.union(*stopped))

    async def _announce(self) -> bool:
        plans = await self._future
        # Each stack fails for the mistake of any, so that nothing changes.
        if lines := limited.problems(plans.saved, plans.specs, plans.services, plans.networks):
            lines += left_stopped(plans.saved, plans.services.unfinished)
            raise pulumi.RunError("\n".join(masked(lines, plans.specs.values())))
        for line in masked(_in_words(plans, self._spec), plans.specs.values()):
            pulumi.info(line)
        return True


def _plans_for(saved: Saved, specs: Mapping[str, StackSpec], verdict: Verdict) -> _Plans:
    declared = services_by_name(specs)
    wanted = {name: Claims.of_service(service, spec) for name, (spec, service) in declared.items()}
    is_compose = {name: service.as_compose for name, (_, service) in declared.items()}
    modes = {name: service.mode for name, (_, service) in declared.items()}
    global_services = {name for name, mode in modes.items() if mode.startswith("global")}
    services = service_plan.plan(saved, wanted, global_services)
    converted = service_plan.converted(saved, is_compose)
    strays = [_stray_network(stray) for stray in verdict.strays if stray.kind == "networks"]
    wanted_networks = [
        Wanted.of_network(spec.name, network)
        for spec in specs.values()
        for network in spec.networks.values()
        if not network.external
    ]
    adopted = [found.id for found in map(verdict.adoptable, wanted_networks) if found]
    of_networks = network_plan.plan(saved, specs.values(), verdict.missing, strays, adopted)
    made = [new.network for new in wanted_networks if new.network]
    deleted: dict[network_plan.SavedNetwork, list[str]] = {}
    for new in made:
        for old in of_networks.predecessors(new):
            deleted.setdefault(old, [old.name]).append(new.name)
    endangered = network_plan.endangered(saved)
    emptied = [old for old in of_networks.current.values() if old.docker_id in endangered]
    return _Plans(
        saved=saved,
        specs=specs,
        services=services,
        networks=of_networks,
        verdict=verdict,
        holders=name_plan.holders(saved),
        forced={
            *services.may_be_stopped,
            *converted,
            *Ledger.read(saved).displaced_jobs(saved),
            *network_plan.users(saved, [*of_networks.removed, *emptied]),
            *network_plan.reattached(saved, specs),
        },
        converted=converted,
        deleted={old.docker_id: names for old, names in deleted.items()},
        detached=network_plan.users(saved, deleted),
    )


def _stray_network(stray: Found) -> network_plan.SavedNetwork:
    pools: list[dict[str, str]] = stray.spec.get("IPAM", {}).get("Config") or []
    subnets = tuple(pool["Subnet"] for pool in pools if pool.get("Subnet"))
    return network_plan.SavedNetwork(
        name=stray.name, docker_id=stray.id, urn="", stack=stray.stack, subnets=subnets
    )


def _props(plans: _Plans, service: str) -> HandoverProps | None:
    plan = plans.services
    if not plans.has_work:
        return None
    steps = [step for step in plan.handovers if step.successor == service]
    stops_first = plan.stops_first(service)
    declared = services_by_name(plans.specs)
    props = HandoverProps(
        stops=[step.predecessor for step in steps if not step.may_stay],
        may_stop=[step.predecessor for step in steps if step.may_stay],
        volumes=sorted({volume for step in steps for volume in step.volumes}),
        staying=[step.predecessor for step in steps if step.predecessor in declared],
        guarded_stacks=plans.guarded_stacks,
        stops_first=stops_first,
        pauses=stops_first or service in plans.detached,
        is_forced=service in plans.forced,
    )
    if service in plans.detached:
        props["leaves"] = plans.deleted
    if service in plans.converted:
        props["is_converted"] = True
    return props


def _in_words(plans: _Plans, spec: StackSpec) -> Iterator[str]:
    services = services_by_name({spec.name: spec})
    yield from (step.in_words() for step in plans.services.handovers if step.successor in services)
    for name, (_, service) in services.items():
        if name in plans.detached and service.mode.endswith("job"):
            yield f"{name} runs again, because Swarm repeats a job that gets a new network"
        elif name in plans.detached and service.mode == "global" and _may_complete(service):
            yield f"{name} runs again if it has completed, because it gets a new network"
    for network in spec.networks.values():
        if not network.external:
            yield from plans.networks.in_words(network)


def _may_complete(service: Service) -> bool:
    return service.restart.condition != "any"


def _network_names(spec: StackSpec) -> set[str]:
    return {network.name for network in spec.networks.values()}


def _set_stack(access: Mapping[str, Any], path: str, stack: str) -> None:
    try:
        with manager_of(access) as manager:
            update_spec(manager, path, lambda spec: spec["Labels"].update({NAMESPACE_LABEL: stack}))
    except PhoneError as error:
        raise pulumi.RunError(str(error)) from None
