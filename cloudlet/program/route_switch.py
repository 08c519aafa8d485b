"""Keeps a hostname on its old service until the new service to which it leads has started."""

from collections.abc import Mapping
from typing import TYPE_CHECKING, NamedTuple

import pulumi

from components.compose import StackSpec
from components.compose.model import services_by_name
from components.state.records import Saved
from components.state.stacks import DeployedService
from components.state.swarms import DeployedSite

if TYPE_CHECKING:
    from components.swarm import Swarm


class Target(NamedTuple):
    """Where a hostname leads. The state has it ``in_words``."""

    service: str
    in_words: str


def awaited(
    site: str,
    targets: Mapping[str, Target],
    saved: Saved,
    stacks: Mapping[str, StackSpec],
    swarm: Swarm,
) -> list[pulumi.Input[pulumi.Resource]]:
    """Returns the dependencies that let the ``ProxySite`` of this name wait for new services."""
    services = services_by_name(stacks)

    async def when_running(name: str) -> pulumi.Resource:
        spec, service = services[name]
        await swarm.stacks.complete
        await swarm.storage.gates.stacks[spec.name].running_ids[service.name].future()
        return swarm.end

    names = successors(site, targets, saved) & services.keys()
    return [pulumi.Output.from_input(when_running(name)) for name in sorted(names)]


def successors(site: str, targets: Mapping[str, Target], saved: Saved) -> set[str]:
    """Returns the services that get a hostname which leads somewhere now, if they have never run,
    or if it leads to a different port of theirs."""
    deployed = {service.name for service in DeployedService.all(saved)}
    sites = {old.resource_name: old.routes for old in DeployedSite.all(saved)}
    old_routes = sites.get(site) or {}
    names: set[str] = set()
    for url, new in targets.items():
        old_route = old_routes.get(url, new.in_words)
        # Options such as a login follow the target, and must not wait for the service.
        old_target, new_target = old_route.split()[0], new.in_words.split()[0]
        has_new_port = f"{new.service}:" in old_target and old_target != new_target
        if has_new_port or (old_route != new.in_words and new.service not in deployed):
            names.add(new.service)
    return names
