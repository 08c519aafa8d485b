"""Adds the HTTPS proxy to a lab's stacks, and puts each service that has a hostname behind it.

The proxy reads its configuration from a folder on the phone, so a new hostname or certificate does
not restart it. Giving a stack its first hostname does restart it, because the proxy must then join
a network for that stack. This module does no I/O.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace

from components import compose
from components.compose import Attachment, Network, Port, Service, StackSpec
from components.compose.identifiers import (
    LONGEST_SERVICE,
    NAMESPACE_LABEL,
    PAGE_LABEL,
    PROXY_STACKS,
)
from components.compose.keys.labels import closed_pages
from components.compose.model import services_by_name, with_defaults
from components.compose.spelling import nearest
from components.compose.translation.run_time import is_on_host
from components.config.names import PROXY_IMAGE, Names, Target
from components.project.program_terms import setting_name

STACKS = PROXY_STACKS
# The network exists before the named services, and the proxy starts after them.
STACK, _NETWORKS_STACK, PUBLIC_STACK = STACKS
NETWORK = "cloudlet-names"
PORTS = (80, 443)
# names.sh writes the folder, and finds the container by the service's name.
_COMPOSE_FILE = """
services:
  proxy:
    image: "$IMAGE"
    command: [caddy, run, --config, /names/Caddyfile, --adapter, caddyfile]
    environment: {GOMEMLIMIT: 20MiB, GOGC: "50"}
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    volumes:
      - {type: bind, source: /var/lib/cloudlet/names, target: /names, read_only: true}
      - {type: tmpfs, target: /config}
      - {type: tmpfs, target: /data}
    ports:
      - {target: 80, published: 80, mode: host}
      - {target: 443, published: 443, mode: host}
    # Docker publishes no port of a container that has only internal networks.
    networks: [default]
    deploy:
      mode: global
      placement: {constraints: [node.role == manager]}
      restart_policy: {delay: 1s}
      resources: {limits: {memory: 256M}}
"""
# Otherwise a container could send packets through the proxy into the network of a different stack.
NO_ROUTER = {"net.ipv4.ip_forward": "0"}


@dataclass(frozen=True, kw_only=True)
class Route:
    """A route of the proxy, from a hostname (or one of its URL paths) to a port of a service.

    ``service`` is the name in Swarm, and ``port`` the container's port. ``title`` is free text for
    the lab's front page. ``path`` is empty for the service that gets the hostname's other paths.
    """

    name: str
    service: str
    port: int
    title: str
    path: str = ""
    https: bool = False
    public: bool = False
    login: bool = False
    keeps_port: bool = False
    kept_ports: frozenset[int] = frozenset()
    """The published ports that any hostname of the service's stack lists under ``keepPort``."""
    sticky: bool = False
    stopped: bool = False
    on_host: bool = False
    """Whether the service is in its phone's own network (see ``host_routes.py``)."""
    addresses: tuple[str, ...] = ()
    """With ``on_host``, the addresses of the phones that may run the service."""
    network: str = ""
    """The proxy's network for the service, if it was named before the stack's name was known."""

    @property
    def upstreams(self) -> str:
        return " ".join(f"{host}:{self.port}" for host in self.addresses or [self.service])

    @property
    def target(self) -> str:
        return f"{'https://' if self.https else ''}{self.service}:{self.port}"

    @property
    def in_words(self) -> str:
        """The route's target and options, as in ``wiki_web:80 (public, login)``. Pulumi's state
        stores this text, so never change the format."""
        marks = ", ".join(
            ["public"] * self.public + ["login"] * self.login + ["sticky"] * self.sticky
        )
        return f"{self.target} ({marks})" if marks else self.target


def routes(
    names: Names,
    stacks: Mapping[str, StackSpec],
    *,
    unread: Iterable[str] = (),
    absent: Collection[str] = (),
) -> tuple[list[Route], list[str]]:
    """Returns the proxy's route for each hostname in the setting ``names``, and any errors.

    ``stacks`` are as loaded from their compose files. Entries that point into the ``unread`` stacks
    are skipped, because their files already have errors. So are ``absent`` services.
    """
    services = services_by_name(stacks)
    valid_routes: list[Route] = []
    problems: list[str] = []
    every = [
        (name, path, target)
        for name, main in names.targets.items()
        for path, target in {"": main, **main.paths}.items()
    ]
    for name, path, target in every:
        key = f"names.{name}.paths.{path}" if path else f"names.{name}"
        if target.service not in services:
            is_unread = target.service.startswith(tuple(f"{stack}_" for stack in unread))
            if not is_unread and target.service not in absent:
                problems.append(f"{key}: {unknown_service(target.service, [*services])}")
        elif mistake := _target_error(target, *services[target.service], shared=names.is_shared):
            problems.append(f"{key}: {mistake}")
        else:
            stack, service = services[target.service]
            port = target.port or _preferred_ports(service)[0].target
            titles = map(service.labels.get, _page_labels(service, port, https=target.https))
            title = next(filter(None, titles), name)
            main = names.targets[name]
            valid_routes.append(
                Route(
                    name=name,
                    service=target.service,
                    port=port,
                    title=title,
                    path=path,
                    https=target.https,
                    public=main.public,
                    login=bool(main.login),
                    keeps_port=target.keep_port,
                    kept_ports=_kept_ports(names, stack),
                    sticky=main.sticky,
                    stopped=service.stopped,
                    on_host=is_on_host(service, stack),
                )
            )
    problems += _conflicts(stacks, {target.service for _, _, target in every})
    return valid_routes, problems


def _kept_ports(names: Names, stack: StackSpec) -> frozenset[int]:
    services = {f"{stack.name}_{key}" for key in stack.services}
    return frozenset(
        number
        for main in names.targets.values()
        if any(target.service in services for target in (main, *main.paths.values()))
        for number in main.kept_ports
    )


def stacks_of(named: Sequence[Route], stacks: Mapping[str, StackSpec]) -> list[StackSpec]:
    """Returns the stacks that the proxy reaches through an overlay network."""
    overlaid = [route for route in named if not route.on_host]
    return [spec for spec in stacks.values() if _routes_by_service(spec, overlaid)]


def network_of(stack: StackSpec) -> str:
    """Returns the name of the overlay network that connects only ``stack`` to the HTTPS proxy."""
    return f"{NETWORK}-{stack.name}"


def own_stacks(
    others: Mapping[str, StackSpec],
    named: Sequence[Route] = (),
    *,
    shared: bool = False,
    image: str = PROXY_IMAGE,
    later: Collection[str] = (),
) -> dict[str, StackSpec]:
    """Returns two stacks: one creates the proxy's networks, one runs Caddy on each manager.

    The proxy starts after the services of the user's stacks (``others``), because one of them may
    stop publishing port 80 in the same `up`. The proxy cannot publish the port while it is taken.
    The ``later`` services are outside the lab's order of stacks.
    """
    text = _COMPOSE_FILE.replace("$IMAGE", image)
    spec = compose.load(text, source=STACK, stack=STACK, variables={}, read=str)
    awaited = tuple(name for name in services_by_name(others) if name not in later)
    service = replace(spec.services["proxy"], depends_on_outside=awaited)
    spec = replace(spec, services={"proxy": replace(service, sysctls={} if shared else NO_ROUTER)})
    names = [NETWORK] if shared else [*map(network_of, stacks_of(named, others))]
    for name in names:
        # Running labs have this key and alias; different ones would restart their proxies.
        released = Attachment(network="applications", aliases=("proxy",))
        spec = join(spec, ["proxy"], name, released if shared else None)
    if shared and any(map(_has_own_proxy, stacks_of(named, others))):
        spec = _without_alias(spec)
    # Internal, so that a hostname gives no egress to a service that has only internal networks.
    labels = {NAMESPACE_LABEL: _NETWORKS_STACK}
    made = {
        name.removeprefix("cloudlet-"): Network(name=name, internal=True, labels=labels)
        for name in names
    }
    return {
        _NETWORKS_STACK: StackSpec(name=_NETWORKS_STACK, services={}, networks=made),
        STACK: spec,
    }


def behind_proxy(
    stacks: Mapping[str, StackSpec], named: Sequence[Route], *, shared: bool = False
) -> dict[str, StackSpec]:
    """Attaches services with a hostname to the proxy's network, and unpublishes their ports."""
    changed = dict(stacks)
    for name, spec in stacks.items():
        served = _routes_by_service(spec, named)
        closed = {
            key: _without_ports(spec.services[key], service_routes)
            for key, service_routes in served.items()
        }
        changed[name] = replace(spec, services={**spec.services, **closed})
        for key, (route, *_) in served.items():
            network = NETWORK if shared else route.network or network_of(spec)
            if not route.on_host:
                changed[name] = join(changed[name], [key], network)
    return changed


def join(
    spec: StackSpec, keys: Collection[str], network: str, how: Attachment | None = None
) -> StackSpec:
    """Attaches the services of ``spec`` that are named in ``keys`` to another stack's network."""
    # Without an alias, because two stacks may both have a service `web`.
    how = how or Attachment(network=network)
    networks = {**spec.networks, how.network: Network(name=network, external=True)}
    services = dict(spec.services)
    for key in keys:
        every = sorted(
            (*services[key].attachments, how),
            key=lambda attachment: networks[attachment.network].name,
        )
        services[key] = replace(services[key], attachments=tuple(every))
    return replace(spec, services=services, networks=networks)


def _has_own_proxy(spec: StackSpec) -> bool:
    attachments = [
        attachment for service in spec.services.values() for attachment in service.attachments
    ]
    return any("proxy" in attachment.aliases for attachment in attachments)


def _without_alias(spec: StackSpec) -> StackSpec:
    """Removes the HTTPS proxy's DNS alias ``proxy`` from the network that all stacks share, where
    it could hide a stack's service that is also named ``proxy``."""
    service = spec.services["proxy"]
    attachments = tuple(
        replace(attachment, aliases=())
        if spec.networks[attachment.network].name == NETWORK
        else attachment
        for attachment in service.attachments
    )
    return replace(spec, services={"proxy": with_defaults(service, attachments=attachments)})


def unknown_service(service: str, known: Sequence[str]) -> str:
    """Returns the error for a hostname whose service is none of the ``known`` ones."""
    meant = next((name for name in known if name.endswith(f"_{service}")), nearest(service, known))
    remedy = f"did you mean {meant}?" if meant else "write STACK_SERVICE:PORT, such as wiki_web:80"
    return f"the lab has no service {service}; {remedy}"


def _target_error(target: Target, stack: StackSpec, service: Service, *, shared: bool) -> str:
    name, ports = target.service, _preferred_ports(service)
    if service.has_no_network:
        return f"{name} has network_mode: none; remove that key, or this hostname"
    if len(network_of(stack)) > LONGEST_SERVICE and not shared:
        return (
            f"the name {network_of(stack)} is too long for a network; shorten the stack's name, "
            "or write cloudlet:proxyNetwork: shared"
        )
    if target.port is None and len({port.target for port in ports}) != 1:
        return (
            f"{name} publishes {'several ports' if ports else 'no port'}; add the port on which "
            f"it answers HTTP, as in {name}:{ports[0].target if ports else 80}"
        )
    inner = [port.target for port in ports if port.published == target.port]
    if target.port and inner and not _tcp_ports(service, target.port):
        return (
            f"{target.port} is the published port of {name}; write the container's port, as in "
            f"{name}:{inner[0]}"
        )
    kept = _preferred_ports(service, target.port)
    if target.keep_port and {*kept} & {*service.closed_ports}:
        return (
            f"keepPort cannot open a port that the file of {name} closes with 127.0.0.1 or with "
            "internal networks; remove keepPort, or open the port in that file. For a shipped "
            "stack, give the stack the variable CLOUDLET_HTTP_BIND: 0.0.0.0"
        )
    if target.keep_port and all(port.published in PORTS for port in kept):
        port = target.port or ports[0].target
        return (
            f"keepPort has no port of {name} to keep; write one under the service's ports, as in "
            f"{8080 if port in PORTS else port}:{port}"
        )
    return ""


def _conflicts(stacks: Mapping[str, StackSpec], named: set[str]) -> Iterator[str]:
    for stack in stacks.values():
        if stack.name in STACKS:
            yield f"stacks.{stack.name}: the proxy for names uses this name; rename the stack"
        for key, network in stack.networks.items():
            if {key, network.name} & {NETWORK, *map(network_of, stacks.values())}:
                yield (
                    f"stacks.{stack.name}: networks.{key}: the proxy's network has this name; "
                    "rename the network"
                )
        for key, service in stack.services.items():
            full = f"{stack.name}_{key}"
            taken = [*filter(is_taken, service.ports)]
            if taken and full not in named:
                yield (
                    f"stacks.{stack.name}: services.{key}.ports: the proxy for names uses port "
                    f"{taken[0].published}; write {full}:{taken[0].target} under "
                    f"{setting_name('cloudlet:names')}, or publish a different port"
                )


def _routes_by_service(spec: StackSpec, named: Sequence[Route]) -> dict[str, list[Route]]:
    return {
        key: service_routes
        for key in spec.services
        if (service_routes := [route for route in named if route.service == f"{spec.name}_{key}"])
    }


def closed_ports(service: Service, named: Sequence[Route]) -> list[Port]:
    """Returns the ports that the service no longer publishes with its routes ``named``."""
    served = _served_ports(named)
    kept = {number for route in named for number in route.kept_ports}
    # Many applications publish 443 beside 80. The proxy does that job now.
    return [
        port
        for port in _tcp_ports(service)
        if is_taken(port) or (port.target in served and number_of(port) not in kept)
    ]


def is_taken(port: Port) -> bool:
    """Returns whether the proxy publishes this port itself."""
    return port.protocol == "tcp" and port.published in PORTS


def number_of(port: Port) -> int:
    """Returns the number by which ``keepPort`` lists a port; the container's if Swarm chooses."""
    return port.published or port.target


def _served_ports(named: Sequence[Route]) -> set[int]:
    return {route.port for route in named} - {route.port for route in named if route.keeps_port}


def _without_ports(service: Service, named: Sequence[Route]) -> Service:
    closed = closed_ports(service, named)
    host_ports = tuple(port for port in service.host_ports or () if port not in closed)
    pages = {_page_label(port) for port in closed}
    for route in (route for route in named if route.port in _served_ports(named)):
        pages.update(_page_labels(service, route.port, https=route.https))
    return replace(
        service,
        ports=tuple(port for port in service.ports if port not in closed),
        host_ports=host_ports if named[0].on_host else None,
        proxied_ports=tuple(route.port for route in named),
        # A hostname shows a server, which must not stay down after an exit with 0.
        may_end=False,
        labels={key: value for key, value in service.labels.items() if key not in pages},
    )


def _tcp_ports(service: Service, target: int | None = None) -> list[Port]:
    ports = service.host_ports or (*service.ports, *service.closed_ports)
    return [port for port in ports if port.protocol == "tcp" and target in (None, port.target)]


def _preferred_ports(service: Service, target: int | None = None) -> list[Port]:
    """Returns the open TCP ports, or the closed ones if none is open."""
    ports = _tcp_ports(service, target)
    return [port for port in ports if port not in service.closed_ports] or ports


def _page_labels(service: Service, port: int, *, https: bool) -> list[str]:
    """Returns the labels of the page that a hostname for ``port`` shows. An HTTPS port that the
    file does not list has the same page as the service's closed HTTP port."""
    labels = [*map(_page_label, _tcp_ports(service, port))]
    closed = [*closed_pages(service)]
    return closed if https and not labels and len(closed) == 1 else labels


def _page_label(port: Port) -> str:
    return f"{PAGE_LABEL}{port.published}"
