"""The label by which a service, network, secret or config says that cloudlet made it. Does no I/O.

Its value, the mark, has the object's name and a word for all that Swarm cannot change in it. With
the name, a copy of the labels on a different object, as Portainer makes one, is no mark.
"""

from collections.abc import Mapping
from typing import Any

from components.compose import Content, Network
from components.compose.identifiers import MARK_LABEL

from .fingerprints import fingerprint, network_suffix


def of_service(name: str, mode: str) -> str:
    """Returns a service's mark. ``mode`` is spelled as in a compose file or in Docker's API."""
    return f"{name} {mode.replace('-', '').lower()}"


def of_network(network: Network) -> str:
    """Returns a network's mark, which has the hash of its settings."""
    return f"{network.name} network{network_suffix(network)}"


def of_content(content: Content) -> str:
    """Returns the mark of a secret or config, which has the hash of its content."""
    return f"{content.name} {fingerprint(content)}"


def stem(mark: str) -> str:
    """Returns the name in a mark. That of a secret or config lacks the hash of its content."""
    return mark.rpartition(" ")[0]


def names(mark: str) -> tuple[str, str]:
    """Returns the names that an object with this mark can have in Docker."""
    name, _, word = mark.rpartition(" ")
    return name, f"{name}-{word}"


def read(item: Mapping[str, Any]) -> str:
    """Returns the mark of a Docker object or of its spec; empty if it has none."""
    spec: Mapping[str, Any] = item.get("Spec") or item
    labels: Mapping[str, str] = spec.get("Labels") or {}
    mark = labels.get(MARK_LABEL, "")
    return mark if spec["Name"] in names(mark) else ""
