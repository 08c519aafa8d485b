"""Applies a lab's setting ``names`` to its stacks. Does no I/O."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from components.compose import Port, Service, StackSpec
from components.compose.model import services_by_name
from components.compose.translation.project_name import mentions
from components.compose.translation.run_time import settings_of
from components.config import LabConfig
from components.config.names import Names, Target
from components.members.layout import SwarmLayout

from . import host_routes, login, one_machine, proxy, public, stack_ports
from .own_hosts import with_mentioned_hosts, with_own_hosts
from .proxy import Route

Specs = Mapping[str, StackSpec]


def owner(name: str, stacks: Iterable[str]) -> str:
    """Returns the stack that a Swarm ``name`` such as STACK_volume belongs to; empty if none."""
    return max((stack for stack in stacks if name.startswith(f"{stack}_")), key=len, default="")


def hosts(lab: LabConfig, stack: str) -> dict[str, str]:
    """Returns a Docker stack's hostnames by their keys in the setting ``cloudlet:names``."""
    if lab.names is None:
        return {}
    stacks = [*lab.stacks, stack]
    keys = [
        name for name, target in lab.names.targets.items() if owner(target.service, stacks) == stack
    ]
    keys.sort(key=lambda name: name != stack.lower().replace("_", "-"))
    return {name: lab.names.host(name, lab.name) for name in keys}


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
    has_own_code: bool = False
    """Whether the program may declare more stacks after ``deploy()``."""
    is_later: bool = False
    """Whether :meth:`route` gets such a stack. The lab has its proxy by then."""

    @property
    def awaited(self) -> list[Target]:
        """The targets that only a later stack can have."""
        if not self.has_own_code:
            return []
        return [
            target
            for main in self.names.targets.values()
            for target in (main, *main.paths.values())
            if "_" in target.service and not owner(target.service, self.lab.stacks)
        ]

    def route(self, loaded: Specs, layout: SwarmLayout) -> Routed:
        """Puts the services that have a hostname behind the proxy."""
        lab, names, sketches = self.lab, self.names, self._sketches()
        later = {
            name: proxy.network_of(spec) for name, (spec, _) in services_by_name(sketches).items()
        }
        known = loaded if self.is_later else {**loaded, **sketches}
        routes, errors = proxy.routes(names, known, unread=lab.stacks.keys() - loaded, absent=later)
        routes = [replace(route, network=later.get(route.service, "")) for route in routes]
        routes = host_routes.with_addresses(routes, loaded, layout.nodes, layout.reserved.addresses)
        specs = proxy.behind_proxy(adapted(loaded, routes, layout), routes, shared=names.is_shared)
        specs = {
            name: self._with_called_hostnames(stack_ports.behind_login(spec, routes), routes)
            for name, spec in specs.items()
        }
        warnings: list[str] = []
        if not (errors or self.is_later):
            every = specs | sketches
            specs |= proxy.own_stacks(
                every, routes, shared=names.is_shared, image=names.image, later=later
            )
            specs |= public.own_stacks(lab.name, lab.swarm, names, routes, every)
            warnings += public.warnings(lab.stacks, names, loaded)
        without_port = {target.service for target in self.awaited if target.port is None}
        errors += (
            f"names.{route.name}: the public proxy is set up before your program's stacks; add the "
            f"port on which the service answers HTTP, as in {route.service}:80"
            for route in routes
            if route.public and route.service in without_port
        )
        errors += public.problems(names, routes, loaded, lab.secret_values)
        errors += stack_ports.problems(names, loaded)
        errors += host_routes.problems(routes, specs, layout.nodes)
        checked_routes = [route for route in routes if self.is_later or route.service not in later]
        warnings += (*login.bypasses(checked_routes, specs), *host_routes.warnings(checked_routes))
        return Routed(specs=specs, routes=routes, errors=errors, warnings=warnings)

    def _with_called_hostnames(self, spec: StackSpec, routes: Sequence[Route]) -> StackSpec:
        services: dict[str, Service] = {}
        for key, service in spec.services.items():
            settings = settings_of(service, spec)
            others = {route.name for route in routes if route.service != f"{spec.name}_{key}"}
            hostnames = [self.names.host(name, self.lab.name) for name in sorted(others)]
            # The plain search is much quicker, and configs may have megabytes.
            called = tuple(
                host for host in hostnames if host in settings and mentions(settings, [host])
            )
            services[key] = replace(service, called_hostnames=called)
        return replace(spec, services=services)

    def _sketches(self) -> dict[str, StackSpec]:
        """Returns as much of the later stacks as their hostnames tell."""
        stacks: dict[str, dict[str, Service]] = {}
        for name in (target.service for target in self.awaited):
            stack, _, key = name.rpartition("_")
            numbers = {
                target.port for target in self.awaited if target.service == name and target.port
            } or {80}
            ports = tuple(Port(target=number) for number in numbers)
            stacks.setdefault(stack, {})[key] = Service(name=key, image="", ports=ports)
        return {name: StackSpec(name=name, services=services) for name, services in stacks.items()}

    def with_hosts(self, spec: StackSpec) -> StackSpec:
        """Adds the lab's mDNS names to containers' /etc/hosts. A domain resolves through DNS."""
        lab, names = self.lab, self.names
        if names.domain:
            return spec
        every = {
            names.front_page(lab.name),
            *(names.host(name, lab.name) for name in names.targets),
        }
        own_hosts = {*hosts(lab, spec.name).values()}
        spec = with_mentioned_hosts(spec, every - own_hosts, lab.proxy_address)
        return with_own_hosts(spec, own_hosts, lab.proxy_address)


def adapted(loaded: Specs, routes: Sequence[Route], layout: SwarmLayout) -> Specs:
    """Adapts the stacks that were written for one machine."""
    return {
        name: one_machine.adapted(spec, routes, layout.gateway) for name, spec in loaded.items()
    }
