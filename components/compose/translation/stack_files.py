"""Translates the keys that ``docker stack deploy`` drops from a file for Swarm, by the same rules
as in a file for ``docker compose``."""

from collections.abc import Sequence

from components.compose.keys.ports import closed_ports
from components.compose.model import StackSpec
from components.compose.node import YamlNode
from components.compose.sections import Part, appearances

from .draft import Draft
from .in_memory import translate_memory
from .network_mode import translate_network_mode
from .nodes import entries, node_like
from .run_time import check_closed_ports, is_on_host


def translate_stack_files(parts: Sequence[Part], stack: str) -> tuple[list[Part], Draft]:
    """Returns ``parts``, a stack's parsed files, with only such keys as the loader obeys."""
    files = [dict(part) for part in parts]
    services = [
        {name: node.entries() for name, node in entries(file, "services").items()} for file in files
    ]
    places = {name: nodes[-1] for name, nodes in appearances(parts, "services").items()}
    networks = {key: nodes[-1] for key, nodes in appearances(parts, "networks").items()}
    draft = Draft(stack=stack, services={}, places=places, objects={"networks": dict(networks)})
    for name in places:
        layers = [in_file[name] for in_file in services if name in in_file]
        translate_memory(layers, draft)
        translate_network_mode(name, layers, draft)
    for file, in_file in zip(files, services, strict=True):
        if in_file:
            written = file["services"].entries()
            translated = {name: node_like(written[name], keys) for name, keys in in_file.items()}
            file["services"] = node_like(file["services"], translated)
    added = {key: node for key, node in draft.objects["networks"].items() if key not in networks}
    if added:
        report = next(iter(added.values())).report
        files.append({"networks": YamlNode(value=added, path="networks", report=report)})
    return [*files], draft


def report_closed_ports(spec: StackSpec, parts: Sequence[Part], draft: Draft) -> None:
    """Notes the ports that ``spec``, loaded from the translated ``parts``, does not publish."""
    for name, nodes in appearances(parts, "services").items():
        # In its phone's own network, a service does listen on the loopback address.
        if is_on_host(service := spec.services[name], spec):
            draft.leave_shut(name, service.closed_ports, service.host_ports or ())
            continue
        lists = (node.entries().get("ports") for node in nodes)
        for port, item in closed_ports(ports for ports in lists if ports and ports.is_list):
            draft.close(name, port, item)
    check_closed_ports(spec, draft)
