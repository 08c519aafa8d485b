"""Adds the lab's hostnames to containers' /etc/hosts, because they have no mDNS. Does no I/O."""

import re
from collections.abc import Collection
from dataclasses import replace

from components.compose import Service, StackSpec
from components.compose.translation.run_time import settings_of


def with_own_hosts(spec: StackSpec, hosts: Collection[str], address: str) -> StackSpec:
    """Returns the stack with ``extra_hosts`` that map its hostnames ``hosts`` to the proxy's
    ``address``. Entries from the compose file take precedence."""

    def lines(service: Service) -> tuple[tuple[str, str], ...]:
        written = {host.lower() for host, _ in service.extra_hosts}
        return tuple((host, address) for host in sorted(hosts) if host not in written)

    services = {
        key: replace(service, own_hosts=lines(service)) for key, service in spec.services.items()
    }
    return replace(spec, services=services)


def with_mentioned_hosts(spec: StackSpec, hosts: Collection[str], address: str) -> StackSpec:
    """Adds another stack's hostname to a service's ``extra_hosts`` if its command, environment,
    health check, configs or secrets mention it. This restarts a running service, which is
    acceptable because it could not resolve the hostname otherwise."""

    def lines(service: Service) -> tuple[tuple[str, str], ...]:
        files = (spec.secrets[secret.source].data or b"" for secret in service.secrets)
        text = "\n".join(
            [settings_of(service, spec), *(data.decode(errors="replace") for data in files)]
        )
        mentioned = {
            word.strip(".") for word in re.split(r"%[0-9a-f]{2}|[^a-z0-9.-]", text.lower())
        }
        mentioned -= {host.lower() for host, _ in service.extra_hosts}
        return (
            *service.extra_hosts,
            *((host, address) for host in sorted(hosts) if host in mentioned),
        )

    services = {
        key: replace(service, extra_hosts=lines(service)) for key, service in spec.services.items()
    }
    return replace(spec, services=services)
