"""The proxy's password login (HTTP basic auth), and the checks for ways around it. Does no I/O."""

import base64
import hashlib
import secrets
import string
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import bcrypt

from components.compose import Service, StackSpec
from components.compose.model import services_by_name
from components.config.names import Names
from components.project.program_terms import setting_name

from . import old_proxy, stack_ports
from .proxy import Route, number_of

USER = "admin"
# How each login of this user begins in the header Authorization. Six bytes need no padding.
USER_PREFIX = base64.b64encode(f"{USER}:".encode()).decode()
# The bcrypt cost. With Caddy's default of 14, a phone needs seconds for each uncached password.
_COST = 10
_TO_BCRYPT = str.maketrans(
    string.ascii_uppercase + string.ascii_lowercase + string.digits + "+/",
    "./" + string.ascii_uppercase + string.ascii_lowercase + string.digits,
    "=",
)
# A well-formed hash that no password matches.
LOCKED = f"$2b${_COST}${'.' * 53}"


@dataclass(frozen=True, kw_only=True)
class Unprotected:
    """A proxy ``route`` that has no login, although its service expects another proxy, such as
    Traefik, to control access. ``source`` describes the label or setting that shows this."""

    route: Route
    source: str


@dataclass(frozen=True, kw_only=True)
class LostProtection:
    """Messages about access control that no proxy applies: ``errors`` if a visitor could reach the
    service, and otherwise ``warnings``."""

    errors: Sequence[str]
    warnings: Sequence[str]


def new_password() -> str:
    """Returns a random password of letters and digits, which is safe in a URL."""
    return "".join(secrets.choice(string.ascii_letters + string.digits) for _ in range(24))


def secret_name(name: str) -> str:
    """Returns the config key under which `cloudlet secret` stores a hostname's login password."""
    return f"namePasswords.{name}"


def hashes(names: Names, lab: str) -> dict[str, str]:
    """Maps each hostname that the proxy protects with basic auth to the bcrypt hash of its
    password. If no password is set, the hash rejects all logins."""
    return {
        host: _hash(names.passwords[name].get_secret_value(), host)
        if name in names.passwords
        else LOCKED
        for name, target in names.targets.items()
        if target.login and (host := names.host(name, lab))
    }


def _hash(password: str, host: str) -> str:
    """Hashes a password with a salt derived from the hostname. A random salt would change the
    proxy's configuration in each `up`."""
    salt = base64.b64encode(hashlib.sha256(host.encode()).digest()[:16]).decode()
    setting = f"$2b${_COST}${salt.translate(_TO_BCRYPT)}"
    return bcrypt.hashpw(password.encode(), setting.encode()).decode()


def unprotected(
    names: Names | None,
    routes: Sequence[Route],
    stacks: Mapping[str, StackSpec],
    earlier: Iterable[StackSpec] = (),
) -> list[Unprotected]:
    """Returns the routes whose service expects access control from another proxy, such as Traefik,
    and whose entry in the setting ``cloudlet:names`` does not set ``login``. That proxy may be in
    one of the swarm's ``earlier`` stacks."""
    services, every = services_by_name(stacks), [*earlier, *stacks.values()]
    return [
        Unprotected(route=route, source=source)
        for route in routes
        if names and names.targets[route.name].login is None
        for spec, service in [services[route.service]]
        if (
            source := old_proxy.protection(service, spec, every)
            or old_proxy.guard_in_front(service, spec)
        )
    ]


def target_of(service: Service, stack: str) -> str:
    """Returns the service as ``STACK_SERVICE:PORT``, the form in which the setting
    ``cloudlet:names`` assigns it a hostname. The port defaults to 80."""
    return f"{stack}_{service.name}:{old_proxy.port(service) or 80}"


def lost_protection(
    names: Names | None,
    routes: Sequence[Route],
    stacks: Mapping[str, StackSpec],
    earlier: Collection[StackSpec] = (),
) -> LostProtection:
    """Checks the services that expect access control from a proxy like Traefik. The ports that
    cloudlet's proxy takes over must still be published in ``stacks``."""
    services = services_by_name(stacks)
    errors = [
        f"{_key(*services[gap.route.service])}: cloudlet's proxy does not use {gap.source}, so the "
        f"name {gap.route.name} would be open without that protection; write login: true under "
        f"names.{gap.route.name} to ask for a password, or login: false if it needs none"
        for gap in unprotected(names, routes, stacks, earlier)
    ]
    warnings: list[str] = []
    for spec, service, source in _unnamed(routes, stacks, earlier):
        start = f"{_key(spec, service)}: no proxy of the lab reads {source}"
        remedy = (
            f'give it the name {{service: "{target_of(service, spec.name)}", login: true}} under '
            f"{setting_name('cloudlet:names')}"
        )
        page = old_proxy.port(service)
        ports = {*(service.host_ports or service.ports)}
        ports -= {*stack_ports.closed(service, spec, routes)}
        if any(port.protocol == "tcp" and port.target == page for port in ports):
            errors.append(
                f"{start}, so its port {page} would be published without that protection; "
                f"{remedy}, or remove the port. If it needs no protection, remove that setting"
            )
        else:
            warnings.append(f"{start}; to reach the service with a password, {remedy}")
    return LostProtection(errors=[*dict.fromkeys(errors)], warnings=warnings)


def _unnamed(
    routes: Sequence[Route], stacks: Mapping[str, StackSpec], earlier: Iterable[StackSpec]
) -> list[tuple[StackSpec, Service, str]]:
    """Returns the services without a hostname that expect access control from a proxy like Traefik,
    each with the setting that shows this. Empty if the lab runs that proxy itself."""
    every, named = [*earlier, *stacks.values()], {route.service for route in routes}
    if any(old_proxy.reads_labels(other) for spec in every for other in spec.services.values()):
        return []
    return [
        (spec, service, source)
        for name, (spec, service) in services_by_name(stacks).items()
        if name not in named and (source := old_proxy.protection(service, spec, every))
    ]


def bypasses(routes: Sequence[Route], stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Yields a warning for each port or hostname that leads to a page with a login, but not
    through that login. The ports that close must already be unpublished in ``stacks``."""
    services = services_by_name(stacks)
    for route in {route.target: route for route in routes if route.login}.values():
        spec, service = services[route.service]
        numbers = {
            str(number_of(port))
            for port in service.host_ports or service.ports
            if (port.target, port.protocol) == (route.port, "tcp")
        }
        if numbers:
            yield (
                f"{_key(spec, service)}.ports: {', '.join(sorted(numbers))} bypasses the login of "
                f"names.{route.name}; remove keepPort, unless the page has a login of its own"
            )
    for other in routes:
        same = (route for route in routes if route.login and route.target == other.target)
        if not other.login and (route := next(same, None)):
            yield (
                f"names.{other.name}: leads to {other.target} without the login of "
                f"names.{route.name}; write login: true for both names"
            )


def _key(spec: StackSpec, service: Service) -> str:
    return f"stacks.{spec.name}: services.{service.name}"
