"""Finds likely misconfigurations in a template, to warn the user before it runs."""

import re
from collections.abc import Collection

from components import config
from components.compose import StackSpec
from components.compose.checks.received import received
from components.names import hostnames

from . import ports, trusted_proxies

# The group captures the major version. A tag without a version means the latest.
_POSTGRES = re.compile(r"(?:docker\.io/)?(?:library/)?postgres(?::(\d*)[^@]*)?(?:@.*)?")
# https://github.com/docker-library/postgres/pull/1259
_FIRST_WITH_NEW_PATH = 18
_OLD_PATH = "/var/lib/postgresql/data"


def plain_addresses(spec: StackSpec, hosts: Collection[str]) -> list[str]:
    """Returns warnings for variables that contain one of the stack's ``hosts`` with http://."""
    return [
        f"{name} of {service.name} has http://{host}, but this name serves only HTTPS, on port "
        "443; correct the address in the application's files"
        for service in spec.services.values()
        for name, value in service.environment.items()
        for host in hosts
        if f"http://{host}" in value
    ]


def unused_secrets(spec: StackSpec, stack: config.StackConfig) -> list[str]:
    """Returns a warning if the stack has secrets that none of its services receives."""
    values = {name: secret.get_secret_value() for name, secret in stack.secrets.items()}
    given = received(spec, values.values())
    unused = [f"{stack.name}.{name}" for name in sorted(values) if values[name] not in given]
    line = (
        f"no service gets the secret{'s' * (len(unused) > 1)} {', '.join(unused)}, so a login or "
        "protection may be missing; if the application needs a secret, write it under the "
        "service's environment"
    )
    return [line] if unused else []


def unused_hosts(spec: StackSpec, hosts: Collection[str], lines: Collection[str]) -> list[str]:
    """Returns a warning if ``.env`` has the stack's hostnames, but no service receives one."""
    line = (
        f"no service gets {', '.join(lines)} of .env, so the application does not know its "
        "address; if it needs the address, write the variable under the service's environment"
    )
    return [line] if lines and hosts and not received(spec, hosts) else []


def distrusted_proxy(spec: StackSpec, pool: str) -> list[str]:
    """Returns warnings for variables that list trusted proxies, but omit the lab's proxy."""
    return [
        f"{name} of {service.name} does not trust the lab's proxy; add {pool} to it in the "
        "application's files"
        for service in spec.services.values()
        for name, value in service.environment.items()
        if trusted_proxies.in_variable(name, value, pool) != value
    ]


def open_ports(spec: StackSpec, lab: config.LabConfig) -> list[str]:
    """Returns a warning for each service that publishes ports, if the stack has no hostname whose
    login could close them."""
    if hostnames.hosts(lab, spec.name):
        return []
    warnings: list[str] = []
    for key, service in spec.services.items():
        numbers = {
            port.target
            for port in service.host_ports or service.ports
            if not ports.is_harmless(port.target, port.protocol, ())
        }
        if numbers:
            warnings.append(
                f"{key} publishes {', '.join(map(str, sorted(numbers)))} without the proxy's "
                "login; remove each port that has no login of its own"
            )
    return warnings


def old_postgres_path(spec: StackSpec) -> list[str]:
    """Returns warnings for PostgreSQL 18 or later with a volume at the old data path."""
    return [
        f"{service.name} has its volume at {_OLD_PATH}, with which PostgreSQL "
        f"{_FIRST_WITH_NEW_PATH} and later does not start; mount the volume at "
        "/var/lib/postgresql, or, if it has data already, write the data's version as the "
        "image's tag"
        for service in spec.services.values()
        if (image := _POSTGRES.fullmatch(service.image))
        and int(image[1] or _FIRST_WITH_NEW_PATH) >= _FIRST_WITH_NEW_PATH
        and "PGDATA" not in service.environment
        and any(mount.target.rstrip("/") == _OLD_PATH for mount in service.mounts)
    ]
