"""Translates networks, ``network_mode``, network aliases and ports from Compose to Swarm."""

import re

from components.compose.keys.ports import is_open, placed
from components.compose.keys.protections import check_network
from components.compose.model import Port
from components.compose.node import YamlNode, no_such

from .draft import Draft
from .network_mode import translate_network_mode
from .nodes import Keys, append, entries, ignore, items, mapping, node_like, put, text
from .renaming import service_key


def translate_networking(draft: Draft) -> None:
    """Gives the services the same connectivity and DNS names as Compose does on one host."""
    networks = draft.objects["networks"]
    for key, node in networks.items():
        networks[key] = _overlay(key, node, draft)
    names = _other_names(draft)
    for name, service in draft.services.items():
        if translate_network_mode(name, [service], draft):
            if "ports" in service:
                service["ports"] = _host_ports(name, service["ports"], draft)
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
        check_network(node, is_external=False)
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
        rest = _without_address(item)
        # If a range of host ports maps to one container port, Docker opens only one of them.
        port_by_target: dict[int, Port] = {}
        for port, _ in placed(node_like(item, [rest])):
            port_by_target.setdefault(port.target, port)
        if is_open(item):
            opened |= {port: mapping(item, **vars(port)) for port in port_by_target.values()}
        else:
            closed |= dict.fromkeys(port_by_target.values(), item)
    items = [*opened.values()]
    taken = {(port.published, port.protocol) for port in opened}
    for port, item in closed.items():
        if port not in opened:
            draft.close(name, port, item)
        # A hostname or a page's label may refer to a closed port.
        if (port.published, port.protocol) not in taken:
            taken.add((port.published, port.protocol))
            items.append(mapping(item, **vars(port), host_ip="127.0.0.1"))
    return node_like(node, items)


def _host_ports(name: str, node: YamlNode, draft: Draft) -> YamlNode:
    """Returns the ports for the phone's firewall: all but those for a local address."""
    opened: dict[tuple[int, str], tuple[Port, YamlNode]] = {}
    shut: list[Port] = []
    for item in node.items():
        ports = [port for port, _ in placed(node_like(item, [_without_address(item)]))]
        if is_open(item):
            for port in ports:
                opened.setdefault((port.target, port.protocol), (port, item))
        else:
            shut += ports
    draft.leave_shut(name, shut, (port for port, _ in opened.values()))
    return node_like(node, [mapping(item, **vars(port)) for port, item in opened.values()])


def _without_address(item: YamlNode) -> YamlNode:
    if not item.is_mapping:
        parts = item.scalar().rsplit(":", 2)
        return node_like(item, ":".join(parts[1:])) if len(parts) == 3 else item
    keys = item.entries()
    if first := re.fullmatch(r"(\d+)-\d+|", text(keys, "published")):
        keys["published"] = node_like(item, first[1])
    if protocol := text(keys, "protocol"):
        keys["protocol"] = node_like(keys["protocol"], protocol.lower())
    for key in ("host_ip", "name", "app_protocol"):
        keys.pop(key, None)
    return node_like(item, keys)
