"""Reads from a lab's config file how its secrets are encrypted. Decrypts nothing."""

from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path

import yaml

from components.base import user_files


@dataclass(frozen=True, kw_only=True)
class LabKey:
    """``provider`` is ``passphrase``, a key service's URL, or empty for the backend's default.
    ``value`` is the passphrase's salt, or the service's encrypted key. ``secrets`` has each
    encrypted value by its path."""

    provider: str = ""
    value: str = ""
    secrets: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)

    @property
    def is_service(self) -> bool:
        return self.provider not in ("", "passphrase")


def read(file: Path) -> LabKey:
    """Returns the file's key. A missing or invalid file, which other checks report, has none."""
    top: dict[str, yaml.Node] = {}
    # Nodes, because Python refuses some values that Pulumi accepts, such as an impossible date.
    with suppress(OSError, ValueError):
        top = _children(user_files.compose_yaml(user_files.read_bytes(file)))
    written = {
        key: str(node.value) for key, node in top.items() if isinstance(node, yaml.ScalarNode)
    }
    provider, value = written.get("secretsprovider", ""), written.get("encryptedkey", "")
    if provider in ("", "default", "passphrase"):
        value = written.get("encryptionsalt", "")
        provider = "passphrase" if value or provider == "passphrase" else ""
    return LabKey(provider=provider, value=value, secrets=dict(_encrypted(top.get("config"), ())))


def _encrypted(node: yaml.Node | None, path: tuple[str, ...]) -> Iterator[tuple[str, str]]:
    children = _children(node)
    if [*children] == ["secure"] and children["secure"].tag.endswith(":str"):
        yield ".".join(path), str(children["secure"].value)
    for key, inner in children.items():
        yield from _encrypted(inner, (*path, key))


def _children(node: yaml.Node | None) -> dict[str, yaml.Node]:
    if isinstance(node, yaml.SequenceNode):
        return {str(number): child for number, child in enumerate(node.value)}
    is_map = isinstance(node, yaml.MappingNode)
    return {str(key.value): child for key, child in node.value} if is_map else {}
