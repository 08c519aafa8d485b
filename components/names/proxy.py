"""Adds the proxy to a lab's stacks, and moves the named services behind it. Pure.

The proxy's service is the same for all names. It reads its configuration from a folder of the
phone, and the named services join its network. So a new name or certificate restarts no proxy.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from components import compose
from components.compose import Attachment, Network, Port, Service, StackSpec
from components.compose.identifiers import NAMESPACE_LABEL, PAGE_LABEL
from components.compose.spelling import nearest
from components.config.names import Target

STACK = "cloudlet-names"
NETWORK = "cloudlet-names"
# The network exists before the named services, and the proxy starts after them.
_NETWORKS_STACK = "cloudlet-network"
STACKS = (STACK, _NETWORKS_STACK)
PORTS = (80, 443)
# names.sh writes the folder, and finds the container by the service's name.
_COMPOSE_FILE = f"""
services:
  proxy:
    image: docker.io/library/caddy:2.11.2-alpine
    command: [caddy, run, --config, /names/Caddyfile, --adapter, caddyfile]
    environment: {{GOMEMLIMIT: 20MiB, GOGC: "50"}}
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    volumes:
      - {{type: bind, source: /var/lib/cloudlet/names, target: /names, read_only: true}}
      - {{type: tmpfs, target: /config}}
      - {{type: tmpfs, target: /data}}
    ports:
      - {{target: 80, published: 80, mode: host}}
      - {{target: 443, published: 443, mode: host}}
    # Docker publishes no port of a container that has only internal networks.
    networks: [default, applications]
    deploy:
      mode: global
      placement: {{constraints: [node.role == manager]}}
      restart_policy: {{delay: 1s}}
      resources: {{limits: {{memory: 256M}}}}
networks:
  applications: {{name: {NETWORK}, external: true}}
"""


@dataclass(frozen=True, kw_only=True)
class Route:
    """``service`` is Swarm's name, and ``port`` the container's. ``title`` is any text."""

    name: str
    service: str
    port: int
    title: str


def routes(
    targets: Mapping[str, Target], stacks: Mapping[str, StackSpec], *, unread: Iterable[str] = ()
) -> tuple[list[Route], list[str]]:
    """Where each name leads, and a line for each mistake. ``stacks`` are as their files have them.

    It skips names that lead into the ``unread`` stacks, whose files have mistakes of their own.
    """
    services = {
        f"{stack.name}_{key}": (stack, service)
        for stack in stacks.values()
        for key, service in stack.services.items()
    }
    found: list[Route] = []
    problems: list[str] = []
    for name, target in targets.items():
        if target.service not in services:
            if not target.service.startswith(tuple(f"{stack}_" for stack in unread)):
                problems.append(f"names.{name}: {_unknown(target.service, [*services])}")
        elif mistake := _mistake(target, *services[target.service]):
            problems.append(f"names.{name}: {mistake}")
        else:
            service = services[target.service][1]
            port = target.port or _tcp(service)[0].target
            titles = (service.labels.get(_page(each)) for each in _tcp(service, port))
            title = next(filter(None, titles), name)
            found.append(Route(name=name, service=target.service, port=port, title=title))
    problems += _conflicts(stacks, {target.service for target in targets.values()})
    return found, problems


def own_stacks(others: Mapping[str, StackSpec]) -> dict[str, StackSpec]:
    """The proxy's network, and one Caddy on each manager.

    The proxy starts after the services of ``others``, because one of them may give up port 80 in
    the same `up`. Until then, Swarm refuses a second service with that port.
    """
    spec = compose.load(_COMPOSE_FILE, source=STACK, stack=STACK, variables={}, read=str)
    before = tuple(f"{stack.name}_{key}" for stack in others.values() for key in stack.services)
    # Internal, so that a service in a closed network gets no way out by its name.
    network = Network(name=NETWORK, internal=True, labels={NAMESPACE_LABEL: _NETWORKS_STACK})
    return {
        _NETWORKS_STACK: StackSpec(name=_NETWORKS_STACK, services={}, networks={"names": network}),
        STACK: replace(
            spec, services={"proxy": replace(spec.services["proxy"], depends_on_outside=before)}
        ),
    }


def behind_proxy(stacks: Mapping[str, StackSpec], named: Sequence[Route]) -> dict[str, StackSpec]:
    """The stacks without the ports that the proxy serves."""
    return {name: _stack(spec, named) for name, spec in stacks.items()}


def _unknown(service: str, known: Sequence[str]) -> str:
    meant = next((each for each in known if each.endswith(f"_{service}")), nearest(service, known))
    remedy = f"did you mean {meant}?" if meant else "write STACK_SERVICE:PORT, such as wiki_web:80"
    return f"the lab has no service {service}; {remedy}"


def _mistake(target: Target, stack: StackSpec, service: Service) -> str:
    name, ports = target.service, _tcp(service)
    if any(stack.networks[each.network].name == "host" for each in service.attachments):
        return (
            f"{name} uses its phone's own network, so it cannot join the proxy's network; remove "
            "the network host from the service"
        )
    if target.port is None and len({port.target for port in ports}) != 1:
        return (
            f"{name} publishes {'several ports' if ports else 'no port'}; add the port on which "
            f"it answers HTTP, as in {name}:{ports[0].target if ports else 80}"
        )
    inner = [port.target for port in ports if port.published == target.port]
    if target.port and inner and not _tcp(service, target.port):
        return (
            f"{target.port} is the published port of {name}; write the container's port, as in "
            f"{name}:{inner[0]}"
        )
    return ""


def _conflicts(stacks: Mapping[str, StackSpec], named: set[str]) -> Iterator[str]:
    for stack in stacks.values():
        if stack.name in STACKS:
            yield f"stacks.{stack.name}: the proxy for names uses this name; rename the stack"
        for key, network in stack.networks.items():
            if NETWORK in (key, network.name):
                yield (
                    f"stacks.{stack.name}: networks.{key}: the proxy's network has this name; "
                    "rename the network"
                )
        for key, service in stack.services.items():
            full = f"{stack.name}_{key}"
            taken = [port for port in _tcp(service) if port.published in PORTS]
            if taken and full not in named:
                yield (
                    f"stacks.{stack.name}: services.{key}.ports: the proxy for names uses port "
                    f"{taken[0].published}; write {full}:{taken[0].target} under cloudlet:names, "
                    "or publish a different port"
                )


def _stack(spec: StackSpec, named: Sequence[Route]) -> StackSpec:
    changed = {
        key: _service(service, ports, spec)
        for key, service in spec.services.items()
        if (ports := {route.port for route in named if route.service == f"{spec.name}_{key}"})
    }
    if not changed:
        return spec
    return replace(
        spec,
        services={**spec.services, **changed},
        networks={**spec.networks, NETWORK: Network(name=NETWORK, external=True)},
    )


def _service(service: Service, served: set[int], spec: StackSpec) -> Service:
    # Many applications publish 443 beside 80. The proxy does that job now.
    closed = [port for port in _tcp(service) if port.target in served or port.published in PORTS]
    pages = {_page(port) for port in closed}
    in_swarm = {key: network.name for key, network in spec.networks.items()} | {NETWORK: NETWORK}
    # Without an alias, because two stacks may both have a service `web`.
    attachments = (*service.attachments, Attachment(network=NETWORK))
    return replace(
        service,
        ports=tuple(port for port in service.ports if port not in closed),
        labels={key: value for key, value in service.labels.items() if key not in pages},
        attachments=tuple(sorted(attachments, key=lambda each: in_swarm[each.network])),
    )


def _tcp(service: Service, target: int | None = None) -> list[Port]:
    return [
        port for port in service.ports if port.protocol == "tcp" and target in (None, port.target)
    ]


def _page(port: Port) -> str:
    return f"{PAGE_LABEL}{port.published}"
