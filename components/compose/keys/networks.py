"""Reads networks, and how each service joins them."""

import ipaddress
from collections.abc import Mapping, Sequence

from components.compose.identifiers import NAMESPACE_LABEL, external_name, own_name
from components.compose.model import Attachment, Network
from components.compose.node import Fields, YamlNode, no_such

from .protections import check_network
from .supported_keys import NO_SUCH_KEY

DEFAULT = "default"
# The key of the network that `network_mode: host` becomes.
HOST_MODE = "phone-network"
# Docker's built-in networks support no aliases.
_WITHOUT_ALIASES = frozenset({"bridge", "default", "host", "none"})
_POOL_REFUSED: Mapping[str, str] = dict.fromkeys(
    ("aux_addresses", "gateway", "ip_range"), NO_SUCH_KEY
)
_ATTACHMENT_REFUSED: Mapping[str, str] = dict.fromkeys(
    (
        "gw_priority",
        "interface_name",
        "link_local_ips",
        "mac_address",
        "priority",
        "use_service_name_alias",
    ),
    NO_SUCH_KEY,
)


def networks(entries: Mapping[str, YamlNode], stack: str) -> dict[str, Network]:
    """Parses the top-level ``networks``, including unused ones, and adds ``default`` if missing."""
    networks_by_key = {key: _network(key, entry, stack) for key, entry in entries.items()}
    networks_by_key.setdefault(
        DEFAULT, Network(name=f"{stack}_{DEFAULT}", labels={NAMESPACE_LABEL: stack})
    )
    return networks_by_key


def _network(key: str, node: YamlNode, stack: str) -> Network:
    fields = node.fields(
        {
            "attachable",
            "driver",
            "driver_opts",
            "external",
            "internal",
            "ipam",
            "labels",
            "name",
        },
        refused=dict.fromkeys(("enable_ipv4", "enable_ipv6"), NO_SUCH_KEY),
        optional={"driver"},
    )
    outside = external_name(key, fields)
    check_network(node, is_external=outside is not None)
    if outside is not None:
        for name in sorted(fields.keys() - {"external", "name"}):
            node.report.ignore(fields[name].path)
        return Network(name=outside, external=True)
    ipam = Fields()
    if given := fields.get("ipam"):
        ipam = given.fields(
            {"driver", "config"}, refused={"options": NO_SUCH_KEY}, optional={"driver"}
        )
    return Network(
        name=own_name(fields) or f"{stack}_{key}",
        driver=fields.read("driver", YamlNode.name, "overlay"),
        attachable=fields.read("attachable", YamlNode.boolean, False),
        internal=fields.read("internal", YamlNode.boolean, False),
        labels=fields.string_map("labels") | {NAMESPACE_LABEL: stack},
        options=fields.string_map("driver_opts"),
        subnets=ipam.read("config", _subnets, ()),
        ipam_driver=ipam.read("driver", YamlNode.name, None),
    )


def _subnets(node: YamlNode) -> tuple[str, ...]:
    subnets: list[str] = []
    for item in node.items():
        subnet = item.fields({"subnet"}, refused=_POOL_REFUSED).get("subnet")
        if subnet is None:
            item.problem("has no subnet; write subnet: 10.30.0.0/24 or the like")
            continue
        text = subnet.text()
        try:
            ipaddress.ip_network(text)
        except ValueError:
            subnet.problem(f"{subnet.shown} is not a subnet; write one such as 10.30.0.0/24")
            continue
        subnets.append(text)
    return tuple(subnets)


def attachments(
    node: YamlNode | None, service: str, known: Mapping[str, Network]
) -> tuple[Attachment, ...]:
    """Parses one service's ``networks``, sorted by name in Swarm as the Docker CLI sends them."""
    wanted: dict[str, YamlNode] = {}
    if node is not None and node.is_list:
        wanted = {item.text(): item for item in node.items()}
    elif node is not None:
        wanted = node.entries()
    joined: list[Attachment] = []
    for key, place in wanted.items():
        if key not in known:
            if key == "host":
                place.problem(
                    "the file has no network host; for the phone's own network, write "
                    "network_mode: host instead of networks"
                )
            elif place.value != "":
                shown = place.shown if place.is_text else f'"{key}"'
                place.problem(f"{shown}: {no_such('network', key, known)}")
            continue
        joined.append(_attachment(key, place, service, known[key].name))
    if (
        node is not None
        and len(joined) > 1
        and "host" in {known[attachment.network].name for attachment in joined}
    ):
        node.warn(
            "Docker cannot start a container in the network host and in overlay networks; remove "
            "host, or the other networks"
        )
    if not wanted:
        joined.append(
            Attachment(network=DEFAULT, aliases=_aliases((), service, known[DEFAULT].name))
        )
    return tuple(sorted(joined, key=lambda attachment: known[attachment.network].name))


def is_cut_off(joined: Sequence[Attachment], known: Mapping[str, Network]) -> bool:
    """Returns whether a service has only internal networks. Compose then publishes none of its
    ports, while Swarm's routing mesh would publish all."""
    return bool(joined) and all(known[attachment.network].internal for attachment in joined)


def _attachment(key: str, place: YamlNode, service: str, name: str) -> Attachment:
    fields = Fields()
    if place.is_mapping:
        ignored = {"ipv4_address", "ipv6_address"}
        fields = place.fields(
            {"aliases", "driver_opts"}, refused=_ATTACHMENT_REFUSED, ignored=ignored
        )
    elif not (place.is_text or place.value is None):
        place.problem(f"must be a mapping, not {place.shown}")
    aliases = fields.read("aliases", YamlNode.texts, ())
    return Attachment(
        network=key,
        aliases=_aliases(aliases, service, name),
        driver_options=fields.string_map("driver_opts"),
    )


def _aliases(given: tuple[str, ...], service: str, network: str) -> tuple[str, ...]:
    return given if network in _WITHOUT_ALIASES else (*given, service)
