"""Keeps handovers and deletions inside the stacks to which a run is limited. Does no I/O."""

import hashlib
from collections.abc import Iterator, Mapping

from components.compose import StackSpec
from components.compose.identifiers import PROXY_STACKS
from components.project import run_limit
from components.state.identities import docker_stacks
from components.state.records import Record, Saved, current

from . import name_plan, network_plan, service_plan

Specs = Mapping[str, StackSpec]


def waiting_urns(saved: Saved, limit: run_limit.Limit) -> list[str]:
    """Returns the URNs that the resources of the waiting stacks have in the state."""
    stacks = {urn for urn, stack in docker_stacks(saved).items() if limit.waits(stack)}
    return sorted(child.urn for child in Record.all(saved) if child.is_child_of(stacks))


def checksum(saved: Saved, limit: run_limit.Limit) -> str:
    """Returns the value for ``Limit.checksum``. Resources that only wait for their deletion do not
    count, because a command sees them and the program does not."""
    return hashlib.sha256("\n".join(waiting_urns(current(saved), limit)).encode()).hexdigest()


def without_waiting(saved: Saved, specs: Specs) -> tuple[Saved, Specs]:
    """Returns the stacks' resources and files without those that this run leaves alone."""
    limit, stacks = run_limit.current(), docker_stacks(saved)
    return (
        [child.resource for child in Record.all(saved) if not limit.waits(stacks[child.parent])],
        {name: spec for name, spec in specs.items() if not limit.waits(name)},
    )


def problems(
    saved: Saved,
    specs: Specs,
    services: service_plan.ServicePlan,
    networks: network_plan.NetworkPlan,
) -> list[str]:
    """Returns the errors of the stacks that the user wants deployed. In a limited run, a handover
    that would stop or change a different stack is one."""
    limit = run_limit.current()
    named = [spec for name, spec in specs.items() if limit.names(name)]
    lines = [*name_plan.problems(name_plan.holders(saved), named)]
    for spec in named if limit.stacks else ():
        affected = {*_affected(spec, saved, services, networks)}
        if others := sorted(affected - {*limit.stacks, *PROXY_STACKS, ""}):
            reason = (
                f"{spec.name} takes over a port, a volume, a network or a name that "
                f"{', '.join(others)} still uses"
            )
            lines.append(limit.refusal(reason, others))
    return lines


def _affected(
    spec: StackSpec,
    saved: Saved,
    services: service_plan.ServicePlan,
    networks: network_plan.NetworkPlan,
) -> Iterator[str]:
    stacks, holders = service_plan.stacks_of(saved), name_plan.holders(saved)
    own = [f"{spec.name}_{key}" for key in spec.services]
    yield from (stacks[step.predecessor] for step in services.handovers if step.successor in own)
    names = [("services", name) for name in own]
    for kind, contents in (("secrets", spec.secrets), ("configs", spec.configs)):
        names += ((kind, content.name) for content in contents.values() if not content.external)
    yield from (holders[name].stack for name in names if name in holders)
    for network in (network for network in spec.networks.values() if not network.external):
        replaced = networks.predecessors(network)
        yield from (old.stack for old in (*replaced, networks.current.get(network.name)) if old)
        yield from (stacks[service] for service in network_plan.users(saved, replaced))
