"""Applies a lab's setting ``names`` to its stacks. Does no I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from components.compose import StackSpec
from components.config import LabConfig
from components.config.names import Names
from components.members.layout import SwarmLayout

from . import host_routes, login, one_machine, proxy, public
from .own_hosts import with_mentioned_hosts, with_own_hosts
from .proxy import Route

Specs = Mapping[str, StackSpec]


def owner(name: str, stacks: Iterable[str]) -> str:
    """Returns the stack that a Swarm ``name`` such as STACK_volume belongs to; empty if none."""
    return max((each for each in stacks if name.startswith(f"{each}_")), key=len, default="")


def hosts(lab: LabConfig, stack: str) -> dict[str, str]:
    """Returns a Docker stack's hostnames by their keys in the setting ``cloudlet:names``."""
    if lab.names is None:
        return {}
    stacks = [*lab.stacks, stack]
    own = [name for name, it in lab.names.targets.items() if owner(it.service, stacks) == stack]
    own.sort(key=lambda name: name != stack.lower().replace("_", "-"))
    return {name: lab.names.host(name, lab.name) for name in own}


@dataclass(frozen=True, kw_only=True)
class Routed:
    """Stacks behind the proxy, with the proxy's own stacks, and the messages about them."""

    specs: Specs
    routes: Sequence[Route] = ()
    errors: Sequence[str] = ()
    warnings: Sequence[str] = ()


@dataclass(frozen=True)
class Hostnames:
    """The hostnames of a lab that has some."""

    lab: LabConfig
    names: Names

    def route(self, loaded: Specs, layout: SwarmLayout) -> Routed:
        """Puts the services that have a hostname behind the proxy."""
        lab, names = self.lab, self.names
        routes, errors = proxy.routes(names, loaded, unread=lab.stacks.keys() - loaded)
        routes = host_routes.with_addresses(routes, loaded, layout.nodes, layout.reserved.addresses)
        specs = proxy.behind_proxy(adapted(loaded, routes, layout), routes, shared=names.is_shared)
        if not errors:
            specs |= proxy.own_stacks(specs, routes, shared=names.is_shared, image=names.image)
            specs |= public.own_stacks(lab.name, lab.swarm, names, routes, specs)
        errors += public.problems(names, routes, loaded, lab.secret_values)
        errors += host_routes.problems(routes, specs, layout.nodes)
        warnings = [
            *proxy.warnings(names, routes, loaded),
            *public.warnings(lab.stacks, names, loaded),
            *login.bypasses(routes, specs),
            *host_routes.warnings(routes),
        ]
        return Routed(specs=specs, routes=routes, errors=errors, warnings=warnings)

    def with_hosts(self, spec: StackSpec) -> StackSpec:
        """Adds the lab's mDNS names to containers' /etc/hosts. A domain resolves through DNS."""
        lab, names = self.lab, self.names
        if names.domain:
            return spec
        every = {names.front_page(lab.name), *(names.host(it, lab.name) for it in names.targets)}
        own = {*hosts(lab, spec.name).values()}
        spec = with_mentioned_hosts(spec, every - own, lab.proxy_address)
        return with_own_hosts(spec, own, lab.proxy_address)


def adapted(loaded: Specs, routes: Sequence[Route], layout: SwarmLayout) -> Specs:
    """Adapts the stacks that were written for one machine."""
    return {name: one_machine.adapted(it, routes, layout.gateway) for name, it in loaded.items()}
