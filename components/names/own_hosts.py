"""Lets a stack's containers find the stack's own names, although mDNS does not reach them. Pure."""

from collections.abc import Collection
from dataclasses import replace

from components.compose import Service, StackSpec


def with_own_hosts(spec: StackSpec, hosts: Collection[str], address: str) -> StackSpec:
    """``address`` is the proxy's. A service's own line under ``extra_hosts`` wins."""

    def lines(service: Service) -> tuple[tuple[str, str], ...]:
        written = {host.lower() for host, _ in service.extra_hosts}
        return tuple((host, address) for host in sorted(hosts) if host not in written)

    services = {key: replace(it, own_hosts=lines(it)) for key, it in spec.services.items()}
    return replace(spec, services=services)
