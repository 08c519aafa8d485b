"""Completes the hostnames of stacks that the program declares after ``deploy()``.

The proxy and its networks follow from the lab's file alone. Ports and titles are known only when
the program's code has ended. No phone changes before that, because a hostname may be a mistake.
"""

import asyncio
from dataclasses import replace

import pulumi

from components.compose.model import services_by_name
from components.config import ConfigError
from components.names import proxy
from components.names.hostnames import Hostnames
from components.pulumi_compat import is_mocked
from components.run import shared
from components.stacks.beside_lab import BesideLab
from components.stacks.loading import LabStacks
from components.stacks.stack_links import StackLinks
from components.storage.declared_stacks import DeclaredStacks
from components.swarm import Swarm

from . import host_names, public_before
from .inputs import LabArgs

# The program may have made a stack depend on the proxy, so the proxy cannot wait forever.
PORTS_TIMEOUT_SECONDS = 120.0


def expect(lab: LabArgs, roll_call: pulumi.Resource) -> LabArgs:
    """Returns the lab with the proxy's routes as Outputs, if hostnames lead to later stacks."""
    if lab.names is None or lab.incomplete is None:
        return lab
    hostnames, stacks = lab.incomplete
    offer = shared(BesideLab)
    offer.hostnames, offer.joined = replace(hostnames, is_later=True), []
    final = pulumi.Output.from_input(_site(hostnames, stacks, DeclaredStacks(None)))
    late = ("routes", "caddyfile", "page", "stopped")
    site = replace(lab.names.site, **{key: final[key] for key in late})
    checked = final.apply(lambda _: roll_call)
    phones = {name: replace(phone, after=(checked,)) for name, phone in lab.phones.items()}
    return replace(lab, names=replace(lab.names, site=site), phones=phones)


def offer(lab: LabArgs, swarm: Swarm, links: StackLinks) -> list[pulumi.Input[pulumi.Resource]]:
    """Lets later stacks join the proxy's networks. Returns what the proxy must wait for."""
    if lab.incomplete is None:
        return []
    shared(BesideLab).swarm, shared(BesideLab).links = swarm, links
    return [pulumi.Output.from_input(_after_ports_are_free(swarm))]


async def _after_ports_are_free(swarm: Swarm) -> pulumi.Resource:
    """A lab's first proxy needs port 80, which a service may give up in the same `up`."""
    await swarm.stacks.complete
    names = [name for stacks in shared(BesideLab).joined for name in stacks.specs]
    if names and not (is_mocked() or pulumi.runtime.is_dry_run() or public_before.routes()):
        running = (swarm.storage.gates.stacks[name].service_ids.future() for name in names)
        await asyncio.wait([*map(asyncio.ensure_future, running)], timeout=PORTS_TIMEOUT_SECONDS)
    return swarm.end


async def _site(
    hostnames: Hostnames, lab_stacks: LabStacks, program: DeclaredStacks
) -> dict[str, object]:
    await program.complete
    later = shared(BesideLab)
    if later.swarm is None or later.swarm.stacks.has_invalid_stack:
        raise pulumi.RunError("names: nothing was changed, because a stack has a mistake")
    every = [lab_stacks, *later.joined]
    specs = {name: spec for stacks in every for name, spec in stacks.specs.items()}
    known = [*services_by_name(specs)]
    if missing := [route for route in lab_stacks.routes if route.service not in known]:
        lines = (
            f"names.{route.name}: {proxy.unknown_service(route.service, known)}"
            for route in missing
        )
        raise pulumi.RunError("\n".join(lines))
    routes = {(route.name, route.path): route for stacks in every for route in stacks.routes}
    whole = replace(lab_stacks, specs=specs, routes=[*routes.values()])
    try:
        names = host_names.read(hostnames.lab, whole)
    except ConfigError as error:
        raise pulumi.RunError(str(error)) from None
    assert names
    return vars(names.site)
