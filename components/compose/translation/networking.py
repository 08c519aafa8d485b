"""Translates networks, ``network_mode``, network aliases and ports from Compose to Swarm."""

import ipaddress
import re

from components.compose.model import Port
from components.compose.networks import HOST_MODE
from components.compose.node import YamlNode, no_such
from components.compose.ports import placed

from .draft import Draft
from .nodes import Keys, append, entries, ignore, items, mapping, node_like, put, text
from .renaming import service_key


def translate_networking(draft: Draft) -> None:
    """Gives the services the same connectivity and DNS names as Compose does on one host."""
    networks = draft.objects["networks"]
    for key, node in networks.items():
        networks[key] = _overlay(key, node, draft)
    names = _other_names(draft)
    on_host = [
        service["network_mode"]
        for service in draft.services.values()
        if text(service, "network_mode") == "host"
    ]
    if on_host:
        draft.add("networks", HOST_MODE, mapping(on_host[0], external=True, name="host"))
    for name, service in draft.services.items():
        is_on_host = text(service, "network_mode") == "host"
        if _leaves_networks(name, draft):
            # Docker publishes no ports for such a container.
            if (declared := service.pop("ports", None)) and is_on_host:
                service["ports"] = _host_ports(declared)
            continue
        _attach(name, names[name], draft)
        if "ports" in service:
            service["ports"] = _ports(name, service["ports"], draft)


def _overlay(key: str, node: YamlNode, draft: Draft) -> YamlNode:
    keys = node.entries()
    driver = text(keys, "driver")
    if driver in ("macvlan", "ipvlan"):
        keys["driver"].problem(
            "cloudlet cannot give a container its own address on the wifi; remove this network, "
            "and publish ports or write network_mode: host"
        )
    if driver == "bridge":
        del keys["driver"]
        ignore(keys, "driver_opts")
        draft.note("bridge networks that become overlay networks", key)
    ignore(keys, "enable_ipv6")
    keys.pop("enable_ipv4", None)
    if "config" in (ipam := entries(keys, "ipam")):
        ignore(ipam, "options")
        pools: Keys = {}
        for item in items(ipam, "config"):
            pool = item.entries()
            ignore(pool, "aux_addresses", "gateway", "ip_range")
            if ":" in text(pool, "subnet"):
                ignore(pool, "subnet")
            else:
                pools[text(pool, "subnet")] = node_like(item, pool)
        ipam["config"] = node_like(ipam["config"], list(pools.values()))
        keys["ipam"] = node_like(keys["ipam"], ipam)
    return node_like(node, keys)


def _other_names(draft: Draft) -> dict[str, list[YamlNode]]:
    names: dict[str, list[YamlNode]] = {name: [] for name in draft.services}
    for name, service in draft.services.items():
        names[name] += [service[key] for key in ("container_name", "hostname") if key in service]
        names[name].append(node_like(draft.places[name], name))
        for link in items(service, "links"):
            other, _, alias = link.text().partition(":")
            if other not in names:
                link.problem(f"{link.shown}: {no_such('service', other, names)}")
                continue
            names[other].append(node_like(link, alias))
            put(service, ("depends_on", other), node_like(link, None))
        service.pop("links", None)
        if (container_name := service.pop("container_name", None)) and container_name.value:
            draft.container_names.append(container_name)
    return names


def _leaves_networks(name: str, draft: Draft) -> bool:
    service = draft.services[name]
    node = service.pop("network_mode", None)
    if node is None or node.text() in ("", "bridge", "default"):
        return False
    network = HOST_MODE
    if entries(service, "networks"):
        node.problem("does not go together with networks; remove one of the two keys")
    elif node.value == "host":
        draft.note("services that use their phone's own network and address", name)
    elif node.value == "none":
        network = f"{name}-alone"
        draft.add("networks", network, mapping(node, internal=True))
        draft.note("services that are alone in a closed network", name)
    elif node.text().startswith(("service:", "container:")):
        node.problem(
            "Swarm cannot put a service into the network of a different container, so its traffic "
            "would bypass that container, such as a VPN. For access through Tailscale, remove "
            "this key, and let Tailscale route to the lab (docs/guides/home-network.md); to send "
            "traffic through a VPN, remove it, and set that container's HTTP or SOCKS proxy in "
            "the application"
        )
    else:
        node.problem(f"{node.shown} is unknown; write host or none, or use the key networks")
    if network in draft.objects["networks"]:
        service["networks"] = node_like(node, {network: node_like(node, None)})
    return True


def _attach(name: str, others: list[YamlNode], draft: Draft) -> None:
    service, place = draft.services[name], draft.places[name]
    joined = entries(service, "networks") or {"default": node_like(place, None)}
    swarm_key = service_key(name, draft)
    for key, node in joined.items():
        keys = node.entries()
        ignore(keys, "gw_priority", "interface_name", "link_local_ips", "mac_address", "priority")
        for other in others:
            if other.text() not in (
                "",
                swarm_key,
                *(alias.text() for alias in items(keys, "aliases")),
            ):
                append(keys, "aliases", other)
                draft.note("other names of services", f"{other.bare} for {swarm_key}")
        joined[key] = node_like(node, keys)
    service["networks"] = node_like(service.get("networks", place), joined)


def _ports(name: str, node: YamlNode, draft: Draft) -> YamlNode:
    opened: dict[Port, YamlNode] = {}
    closed: dict[Port, YamlNode] = {}
    for item in node.items():
        address, rest = _without_address(item)
        # If a range of host ports maps to one container port, Docker opens only one of them.
        port_by_target: dict[int, Port] = {}
        for port, _ in placed(node_like(item, [rest])):
            port_by_target.setdefault(port.target, port)
        if _is_public_address(address, item):
            opened |= {port: mapping(item, **vars(port)) for port in port_by_target.values()}
        else:
            closed |= dict.fromkeys(port_by_target.values(), item)
    for port, item in closed.items():
        if port not in opened:
            draft.closed_ports[port] = item
            draft.note(
                "ports for 127.0.0.1 that stay closed; services in the same network reach them",
                f"{name}:{port.target}",
            )
    return node_like(node, list(opened.values()))


def _host_ports(node: YamlNode) -> YamlNode:
    """Returns the ports for the phone's firewall: all but those for a loopback address."""
    opened: dict[tuple[int, str], YamlNode] = {}
    for item in node.items():
        address, rest = _without_address(item)
        if not address.strip("[]").startswith(("127.", "::1")):
            for port, _ in placed(node_like(item, [rest])):
                opened.setdefault((port.target, port.protocol), mapping(item, **vars(port)))
    return node_like(node, list(opened.values()))


def _without_address(item: YamlNode) -> tuple[str, YamlNode]:
    if not item.is_mapping:
        parts = item.scalar().rsplit(":", 2)
        return (parts[0], node_like(item, ":".join(parts[1:]))) if len(parts) == 3 else ("", item)
    keys = item.entries()
    address = text(keys, "host_ip")
    if first := re.fullmatch(r"(\d+)-\d+|", text(keys, "published")):
        keys["published"] = node_like(item, first[1])
    if protocol := text(keys, "protocol"):
        keys["protocol"] = node_like(keys["protocol"], protocol.lower())
    for key in ("host_ip", "name", "app_protocol"):
        keys.pop(key, None)
    return address, node_like(item, keys)


def _is_public_address(written: str, item: YamlNode) -> bool:
    try:
        address = ipaddress.ip_address(written.strip("[]") or "::")
    except ValueError:
        item.problem("must start with an IP address or a port; write 8080:80")
        return False
    if not (address.is_unspecified or address.is_loopback):
        item.problem(
            "Swarm cannot publish a port on one address only; remove the address to open the port "
            "to the lab's network, or write 127.0.0.1 to keep it closed"
        )
    return address.is_unspecified
