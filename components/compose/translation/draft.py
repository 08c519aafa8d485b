"""The mutable stack file that the translation from Compose to Swarm builds."""

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from components.compose.folders.data_folders import DataFolder, KnownFolder
from components.compose.model import Port
from components.compose.node import YamlNode
from components.compose.report import one_line

from .nodes import Keys

SWARMS_SETTINGS = "keys that become Swarm's settings"
_MAX_LISTED = 8


@dataclass(kw_only=True)
class Draft:
    """A stack being translated from Compose to Swarm. ``places`` has each service's YAML node, and
    ``objects`` the other top-level sections. ``files`` has generated configs by path, and
    ``fillers`` the helper services that fill volumes. ``without_restart`` lists the services that
    set no restart policy. ``data_folders`` maps each folder that becomes a volume to the YAML node
    that names it."""

    stack: str
    services: dict[str, Keys]
    places: Keys
    objects: dict[str, Keys]
    files: dict[str, bytes] = field(default_factory=dict[str, bytes])
    fillers: set[str] = field(default_factory=set[str])
    without_restart: set[str] = field(default_factory=set[str])
    container_names: list[YamlNode] = field(default_factory=list[YamlNode])
    closed_ports: dict[Port, YamlNode] = field(default_factory=dict[Port, YamlNode])
    data_folders: dict[DataFolder, YamlNode] = field(default_factory=dict[DataFolder, YamlNode])
    known_folders: Mapping[str, KnownFolder] = frozendict()
    project_names: dict[str, str] = field(default_factory=dict[str, str])
    """The names that Compose may give the project, each with its form for messages."""
    root_configs: set[str] = field(default_factory=set[str])
    """The configs whose files are root's."""
    filler_ends: dict[str, str] = field(default_factory=dict[str, str])
    """Last lines for a volume's filler that do not restart a running one."""
    release_owners: dict[str, tuple[str, ...]] = field(default_factory=dict[str, tuple[str, ...]])
    """By a release's volume: the owner of its files, and then those that stay root's."""
    _notes: dict[str, list[str]] = field(default_factory=dict[str, list[str]])

    def add(self, section: str, key: str, node: YamlNode) -> None:
        """Adds a generated entry to a compose ``section``, and reports a name collision."""
        known = self.places if section == "services" else self.objects[section]
        if key in known:
            known[key].problem(f"cloudlet needs this name for {node.path}; write a different name")
        known[key] = node
        if section == "services":
            self.services[key] = node.entries()

    def close(self, service: str, port: Port, item: YamlNode) -> None:
        """Records that a port is not published, because ``item`` has a local address."""
        self.closed_ports[port] = item
        self.note(
            "ports for 127.0.0.1 or Docker's bridge that stay closed; services in the same network "
            "reach them",
            f"{service}:{port.target}",
        )

    def leave_shut(self, service: str, declared: Iterable[Port], opened: Iterable[Port]) -> None:
        """Notes those ``declared`` ports of a service in its phone's own network that the firewall
        does not open, because they have a local address."""
        reachable = {(port.target, port.protocol) for port in opened}
        for port in declared:
            if (port.target, port.protocol) not in reachable:
                self.note(
                    "ports for 127.0.0.1 or Docker's bridge that the firewall does not open; on a "
                    "phone without a firewall, the application's own bind address decides who "
                    "reaches them",
                    f"{service}:{port.target}",
                )

    def note(self, headline: str, item: str) -> None:
        """Records a Compose-to-Swarm change for the preview, grouped under ``headline``."""
        self._notes.setdefault(headline, []).append(item)

    def notes(self) -> tuple[str, ...]:
        return tuple(
            one_line(f"stacks.{self.stack}: {headline}: {_listed(subjects)}")
            for headline, subjects in self._notes.items()
        )


def _listed(subjects: Iterable[str]) -> str:
    names = list(dict.fromkeys(subjects))
    more = f" and {len(names) - _MAX_LISTED} more" if len(names) > _MAX_LISTED else ""
    return ", ".join(names[:_MAX_LISTED]) + more
