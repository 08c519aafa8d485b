"""Adapts and checks compose files that assume all services run on one machine. Does no I/O.

Call both public functions before the proxy takes over the ports of services with hostnames.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from components.compose import Service, StackSpec
from components.compose.model import with_defaults
from components.compose.translation.run_time import calls_localhost, is_on_host, settings_of
from components.project.program_terms import setting_name

from .proxy import Route

_EVERY_ADDRESS = "0.0.0.0"  # noqa: S104  (inside the container)
_HTTPS_PORTS = (443, 8443, 9443)
_OWN_ADDRESS = re.compile(r"hostname -[iI]\b|(\$\(hostname\)|\$\{?HOSTNAME\}?)\"?:\d")
_LOCAL_URL = re.compile(r"(?:https?|wss?)://(?:localhost|127\.0\.0\.1)(?::(\d+))?(?:/.*)?")


def adapted(spec: StackSpec, routes: Sequence[Route], gateway: str | None) -> StackSpec:
    """Replaces ``host-gateway`` in the stack's ``extra_hosts`` with ``gateway``, and makes services
    that bind to their hostname listen on 0.0.0.0. ``gateway`` is the address of the phone that
    publishes all ports, if only one phone does."""
    services = dict(spec.services)
    for key, service in services.items():
        if service.as_compose and gateway:
            hosts = tuple(
                (name, gateway if address == "host-gateway" else address)
                for name, address in service.extra_hosts
            )
            services[key] = replace(service, extra_hosts=hosts)
        is_named = bool(_named_ports(service, spec, routes)) and not is_on_host(service, spec)
        if service.as_compose and (is_named or service.ports):
            services[key] = _listen_on_all_addresses(services[key], spec, is_named=is_named)
    return replace(spec, services=services)


def warnings(spec: StackSpec, routes: Sequence[Route]) -> Iterator[str]:
    """Yields a warning for each compose setting that may work on one machine, but not in a lab."""
    for service in spec.services.values():
        plain = _named_ports(service, spec, [route for route in routes if not route.https])
        lines = [*_https_warnings(service, spec, plain)]
        if service.as_compose:
            named = _named_ports(service, spec, routes)
            lines += _address_warnings(service, spec, named)
            lines += _docker_warnings(service, spec, named)
        yield from (f"stacks.{spec.name}: services.{service.name}: {line}" for line in lines)


def _named_ports(service: Service, spec: StackSpec, routes: Sequence[Route]) -> set[int]:
    return {route.port for route in routes if route.service == f"{spec.name}_{service.name}"}


def _listen_on_all_addresses(service: Service, spec: StackSpec, *, is_named: bool) -> Service:
    """Returns the service with its container's hostname resolving to 0.0.0.0.

    Published ports and the proxy use other addresses of the container than the one that its
    hostname resolves to, so a server that binds to its hostname is unreachable. Next.js binds to
    ``HOSTNAME``: https://github.com/Dokploy/dokploy/issues/5074
    """
    text = settings_of(service, spec)
    # A service that is not behind the proxy may advertise this address to clients, as Kafka does.
    is_broken = is_named and bool(_OWN_ADDRESS.search(text))
    change = replace if is_broken else with_defaults
    if service.hostname is None and (is_broken or "HOSTNAME" not in text):
        service = change(service, environment={"HOSTNAME": _EVERY_ADDRESS, **service.environment})
    name = service.hostname or f"{spec.name}-{service.name}".replace("_", "-")
    # Tasks must not share a hostname, unless the service cannot be reached otherwise.
    is_single = service.mode == "replicated" and service.replicas == 1
    if not (is_broken or (is_named and is_single)) or "{{" in name:
        return service
    hosts = (*service.extra_hosts, (name, _EVERY_ADDRESS))
    return change(service, hostname=name, extra_hosts=hosts)


def _https_warnings(service: Service, spec: StackSpec, plain: set[int]) -> Iterator[str]:
    text = settings_of(service, spec)
    for port in sorted(plain):
        if port in _HTTPS_PORTS or re.search(rf"https://(localhost|127\.0\.0\.1):{port}\b", text):
            yield (
                f"port {port} seems to speak HTTPS; if it does, write "
                f"https://{spec.name}_{service.name}:{port} under {setting_name('cloudlet:names')}"
            )


def _address_warnings(service: Service, spec: StackSpec, named: set[int]) -> Iterator[str]:
    """Warns of addresses that work only on one machine. The ``named`` ports have a hostname."""
    yield from _localhost_url_warnings(service, named)
    if service.ports and not named and _OWN_ADDRESS.search(settings_of(service, spec)):
        yield (
            "published ports arrive at a different address than that of the container's host name; "
            f"if the service listens at that one, let it listen at {_EVERY_ADDRESS}"
        )
    if is_on_host(service, spec):
        yield from _localhost_call_warnings(service, spec)
    elif any(address == "host-gateway" for _, address in service.extra_hosts):
        yield from _host_gateway_warnings(spec)


def _localhost_url_warnings(service: Service, named: set[int]) -> Iterator[str]:
    """Warns of each variable that seems to give browsers the service's own URL at localhost."""
    browser_ports = [port.published for port in service.ports]
    if named:
        browser_ports += [*named, 80]
    for key, value in service.environment.items():
        url = _LOCAL_URL.fullmatch(value)
        if not url:
            continue
        port = int(url[1] or 80)
        if port in browser_ports:
            address = "${CLOUDLET_URL}" if named else f"http://${{ENTRY_ADDRESS}}:{port}"
            yield (
                f"{key} leads to localhost, where a browser does not find the lab; if it is the "
                f"application's public address, write {address}"
            )


def _localhost_call_warnings(service: Service, spec: StackSpec) -> Iterator[str]:
    settings = settings_of(service, spec)
    for other in spec.services.values():
        if any(calls_localhost(settings, port.published) for port in other.ports):
            yield (
                f"{other.name} may publish its ports on a different phone; write "
                "${ENTRY_ADDRESS} instead of localhost"
            )


def _host_gateway_warnings(spec: StackSpec) -> Iterator[str]:
    for other in spec.services.values():
        if is_on_host(other, spec):
            yield (
                f"host-gateway may be a different phone than that of {other.name}; give both "
                "services a constraint for the ingress phone under deploy.placement"
            )


def _docker_warnings(service: Service, spec: StackSpec, named: set[int]) -> Iterator[str]:
    if any(
        mount.type == "bind" and mount.source.endswith("/docker.sock") for mount in service.mounts
    ):
        yield (
            "Docker's socket shows only the containers of the service's own phone, with Swarm's "
            "names in place of container_name; to see those of other phones, "
            "write deploy: {mode: global}, or use the program's mode for Swarm on a manager"
        )
    routed = any(key.startswith("traefik.http.") for key in service.container_labels)
    if routed and not service.ports and not named:
        yield (
            "it has labels for Traefik and no ports, so no browser may reach it; write "
            f"{spec.name}_{service.name}:PORT under {setting_name('cloudlet:names')}"
        )
