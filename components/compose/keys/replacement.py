"""Implements ``x-cloudlet-replaced-by``, which replaces a service by another one, such as an
application's bundled database by a shared one. Docker ignores the key, and runs the service."""

from collections.abc import Mapping, Sequence
from typing import cast

from components.compose.model import Replacement
from components.compose.node import YamlNode
from components.compose.sections import REPLACED_BY, Part
from components.compose.yaml_text import Value


def replacements(parts: Sequence[Part]) -> dict[str, Replacement]:
    """Maps each service that has ``x-cloudlet-replaced-by`` to its replacement."""
    return {
        name: Replacement(
            service=str(other),
            shown=YamlNode(value=other, path=name, report=part["services"].report).shown,
        )
        for part in parts
        for name, entry in _services(part).items()
        if isinstance(entry, dict) and (other := entry.get(REPLACED_BY))
    }


def without_replaced(parts: Sequence[Part], replaced: Mapping[str, Replacement]) -> Sequence[Part]:
    """Removes the ``replaced`` services, and redirects ``depends_on`` to their replacements."""
    if not replaced:
        return parts
    instead = {name: by.service for name, by in replaced.items()}
    return [
        {**part, "services": _kept(part["services"], _services(part), instead)}
        if _services(part)
        else part
        for part in parts
    ]


def _services(part: Part) -> dict[str, Value]:
    # Before the merge, a section contains only plain YAML values.
    value = cast(Value, part["services"].value) if "services" in part else None
    return value if isinstance(value, dict) else {}


def _kept(section: YamlNode, services: Mapping[str, Value], instead: Mapping[str, str]) -> YamlNode:
    kept: dict[str, Value] = {
        name: {**entry, "depends_on": _renamed(entry["depends_on"], instead)}
        if isinstance(entry, dict) and "depends_on" in entry
        else entry
        for name, entry in services.items()
        if name not in instead
    }
    return YamlNode(value=kept, path=section.path, report=section.report)


def _renamed(depends_on: Value, instead: Mapping[str, str]) -> Value:
    if isinstance(depends_on, dict):
        return {instead.get(name, name): item for name, item in depends_on.items()}
    if isinstance(depends_on, list):
        return [instead.get(item, item) if isinstance(item, str) else item for item in depends_on]
    return depends_on
