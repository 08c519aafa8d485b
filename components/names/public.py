"""Adds a second proxy for internet-facing hostnames, and checks that they are safe. Does no I/O.

Services that tunnel internet traffic into the lab share a network with this proxy only. On a
network with the main proxy, they could reach all its ports, and so the private hostnames too.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from ipaddress import IPv4Network

from components import compose
from components.compose import StackSpec
from components.config import LabConfig, StackConfig
from components.config.model import WrittenSwarm
from components.config.names import Names
from components.project.hints import set_secret

from . import acme, login, passwords, proxy, site
from .proxy import PUBLIC_STACK, Route

# Users' compose files refer to the network's name and the alias.
NETWORK = "cloudlet-public"
_COMPOSE_FILE = f"""
services:
  proxy:
    image: "$IMAGE"
    command: [caddy, run, --config, /Caddyfile, --adapter, caddyfile]
    environment: {{GOMEMLIMIT: 20MiB, GOGC: "50"}}
    read_only: true
    cap_drop: [ALL]
    cap_add: [NET_BIND_SERVICE]
    sysctls: {proxy.NO_ROUTER}
    configs: [{{source: caddyfile, target: /Caddyfile}}]
    volumes: [{{type: tmpfs, target: /config}}, {{type: tmpfs, target: /data}}]
    networks: {{tunnels: {{aliases: [public-names]}}}}
    deploy:
      mode: global
      placement: {{constraints: [node.role == manager]}}
      restart_policy: {{delay: 1s}}
      resources: {{limits: {{memory: 256M}}}}
configs:
  caddyfile: {{file: Caddyfile}}
networks:
  tunnels: {{name: {NETWORK}, internal: true, ipam: {{config: [subnet: $SUBNET]}}}}
"""


def own_stacks(
    lab: str,
    swarm: WrittenSwarm,
    names: Names,
    routes: Sequence[Route],
    stacks: Mapping[str, StackSpec],
) -> dict[str, StackSpec]:
    """Returns the public proxy's stack, if the lab has a public hostname or an internet tunnel
    service. A tunnel needs that proxy's network even after all hostnames have become private."""
    public = [route for route in routes if route.public]
    if not public and not _tunnels(stacks):
        return {}
    # The proxy identifies the tunnels by their subnet. Swarm allocates the pool's last subnet last.
    last = IPv4Network(swarm.address_pool).broadcast_address
    subnet = str(IPv4Network((last, swarm.address_pool_mask), strict=False))
    sites = site.by_host(public, lambda name: names.host(name, lab))
    text = site.public_caddyfile(sites, subnet, login.hashes(names, lab))
    spec = compose.load(
        _COMPOSE_FILE.replace("$SUBNET", subnet).replace("$IMAGE", names.image),
        source=PUBLIC_STACK,
        stack=PUBLIC_STACK,
        variables={},
        read=lambda _: text,
    )
    for stack in proxy.stacks_of(public, stacks):
        spec = proxy.join(spec, ["proxy"], proxy.network_of(stack))
    return {PUBLIC_STACK: spec}


def closed_to_tunnels(lab: LabConfig, stacks: Mapping[str, StackSpec]) -> tuple[str, ...]:
    """Returns the phones' addresses, which internet tunnels must not reach; empty if no tunnel."""
    addresses = (*(phone.address for phone in lab.phones.values()), lab.floating_address)
    return tuple(filter(None, addresses)) if _tunnels(stacks) else ()


def problems(
    names: Names, routes: Sequence[Route], stacks: Mapping[str, StackSpec], secrets: Collection[str]
) -> Iterator[str]:
    """Yields an error for each reason why a hostname must not be public."""
    for name, target in names.targets.items():
        if not target.public:
            continue
        key = f"names.{name}.public"
        if not names.domain:
            yield f"{key}: a name with .local cannot be public; write cloudlet:domain"
        if names.is_shared:
            yield f"{key}: would open all named services; remove cloudlet:proxyNetwork: shared"
        if target.force:
            continue
        exposed_stacks = proxy.stacks_of([route for route in routes if route.name == name], stacks)
        for spec in exposed_stacks:
            for danger in _dangers(spec, secrets):
                yield f"{key}: {spec.name} {danger}. To insist, write force: true beside public"


def warnings(
    configs: Mapping[str, StackConfig], names: Names, stacks: Mapping[str, StackSpec]
) -> Iterator[str]:
    """Yields a warning for each hostname or tunnel setting that is probably a mistake."""
    domain = names.domain
    if domain.endswith(acme.PRIVATE) and any(target.public for target in names.targets.values()):
        yield f"domain: the internet cannot look up {domain}; for a public name, write one you own"
    for stack in (configs[name] for name in _tunnels(stacks)):
        key = f"stacks.{stack.name}.variables"
        if stack.variables.get("TUNNEL_SERVER", "").lower().endswith(f".{domain}"):
            yield f"{key}.TUNNEL_SERVER: *.{domain} leads to the phones; write the server's address"
        for name in ("TUNNEL_KEY", "TUNNEL_TOKEN"):
            if name in stack.variables and stack.plain_variables:
                command = set_secret(f"{stack.name}.{name}")
                yield f"{key}.{name}: is plain text in the lab's file; remove it, and run {command}"


def notes(sites: site.Sites, stacks: Mapping[str, StackSpec]) -> Iterator[str]:
    """Yields a line for the preview about each hostname that is exposed to the internet."""
    tunnels = " and ".join(_tunnels(stacks))
    via = f"through the stack {tunnels}" if tunnels else "as soon as the lab has a tunnel"
    for host, routes in sites.items():
        if open_ := " and ".join(route.target for route in routes if route.public):
            who = "everybody with its password" if routes[0].login else "the whole internet"
            yield f"names: https://{host} is PUBLIC: {who} reaches {open_} {via}"


def _tunnels(stacks: Mapping[str, StackSpec]) -> list[str]:
    return [
        name
        for name, spec in stacks.items()
        if any(network.external and network.name == NETWORK for network in spec.networks.values())
    ]


def _dangers(spec: StackSpec, secrets: Collection[str]) -> Iterator[str]:
    services = spec.services.values()
    has_socket = any(
        mount.source.endswith("docker.sock") for service in services for mount in service.mounts
    )
    if has_socket or any("portainer" in service.image for service in services):
        yield "controls Docker, so whoever breaks in gets the whole lab; keep the name private"
    if fixed := passwords.fixed_passwords(spec, passwords.settings(spec), secrets):
        yield (
            f"has {', '.join(fixed)} as plain text, which strangers may know; make each password "
            "a secret with a new value"
        )
