"""Translates a service's ``network_mode`` into a network."""

from collections.abc import Sequence

from components.compose.keys.networks import HOST_MODE

from .draft import Draft
from .nodes import Keys, mapping, node_like


def translate_network_mode(name: str, layers: Sequence[Keys], draft: Draft) -> str:
    """Returns the mode with which a service leaves its stack's networks; empty if it stays.
    ``layers`` has the service's keys in each file."""
    written = [node for layer in layers if (node := layer.pop("network_mode", None))]
    node = next((node for node in reversed(written) if node.value not in (None, "")), None)
    if node is None or node.text() in ("", "bridge", "default"):
        return ""
    network = ""
    if any("networks" in layer and layer["networks"].value for layer in layers):
        node.problem("does not go together with networks; remove one of the two keys")
    elif node.value == "host":
        network = HOST_MODE
        known = draft.objects["networks"].get(network)
        if known is None or not known.path.endswith(".network_mode"):
            draft.add("networks", network, mapping(node, external=True, name="host"))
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
    if network:
        layers[-1]["networks"] = node_like(node, {network: node_like(node, None)})
    if network != HOST_MODE:
        # Docker publishes no ports for such a container.
        for layer in layers:
            layer.pop("ports", None)
    return node.text()
