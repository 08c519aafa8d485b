"""Reads and edits a compose file's YAML nodes, and keeps their locations for error messages."""

import re
from dataclasses import replace
from typing import cast

from components.compose.node import YamlNode
from components.compose.substitution import Text
from components.compose.yaml_text import Value

# The keys of one service, or the entries of one section.
type Keys = dict[str, YamlNode]
_OCTAL = re.compile(r"(?:0o?)?[0-7]{1,4}")


class PairList(dict[str, YamlNode]):
    """Entries that Compose holds as a list of ``KEY=value``: those that are written so, and the
    result of each merge."""


def node_like(like: YamlNode, value: Value | Keys | list[YamlNode]) -> YamlNode:
    """Returns a YAML node with ``value``. Error messages about it name the file location of the
    node ``like``, and hide the same secrets."""
    if isinstance(value, str) and isinstance(like.value, Text):
        value = like.value.changed(value)
    return replace(like, value=value)


def mapping(like: YamlNode, **values: Value | YamlNode) -> YamlNode:
    """Returns a YAML mapping of the non-``None`` ``values``, with the file location of ``like``."""
    keys = {
        key: value if isinstance(value, YamlNode) else node_like(like, value)
        for key, value in values.items()
        if value is not None
    }
    return node_like(like, keys)


def plain(node: YamlNode) -> Value:
    """Returns a node's value without file locations, to compare it."""
    if node.is_mapping:
        return {key: plain(inner) for key, inner in node.entries().items()}
    return [plain(item) for item in node.items()] if node.is_list else cast("Value", node.value)


def entries(keys: Keys, key: str) -> Keys:
    """Returns the entries of the mapping ``keys[key]``; none if the key is missing."""
    return keys[key].entries() if key in keys else {}


def items(keys: Keys, key: str) -> list[YamlNode]:
    """Returns the items of the list ``keys[key]``, which may be missing or a single string."""
    if key not in keys or keys[key].value is None:
        return []
    return [keys[key]] if keys[key].is_text else keys[key].items()


def text(keys: Keys, key: str) -> str:
    """Returns the string or number ``keys[key]`` as a string; empty if the key is missing."""
    return keys[key].scalar() if key in keys else ""


def flag(keys: Keys, key: str, *, default: bool = False) -> bool:
    """Returns the boolean ``keys[key]``, or ``default`` if the key is missing."""
    return keys[key].boolean() if key in keys else default


def append(keys: Keys, key: str, item: YamlNode) -> None:
    """Appends ``item`` to the list ``keys[key]``, and creates the list if it is missing."""
    keys[key] = node_like(keys.get(key, item), [*items(keys, key), item])


def put(keys: Keys, path: tuple[str, ...], value: YamlNode) -> None:
    """Sets ``value`` at ``path`` in the nested mapping ``keys``, unless one is already there."""
    key = path[0]
    if len(path) == 1:
        keys.setdefault(key, value)
        return
    inner = entries(keys, key)
    put(inner, path[1:], value)
    keys[key] = node_like(keys.get(key, value), inner)


def without(node: YamlNode, path: tuple[str, ...]) -> YamlNode:
    """Returns a copy of the nested mapping ``node`` without the value at ``path``."""
    if not path:
        return node_like(node, None)
    inner = node.entries() if node.is_mapping else {}
    if path[0] not in inner:
        return node
    if len(path) == 1:
        del inner[path[0]]
    else:
        inner[path[0]] = without(inner[path[0]], path[1:])
    return node_like(node, inner)


def octal(node: YamlNode) -> YamlNode:
    """Returns a copy of a mapping in which a ``mode`` that is an octal string is a number."""
    mode = node.entries().get("mode") if node.is_mapping else None
    if mode is None or not mode.is_text or not _OCTAL.fullmatch(mode.text()):
        return node
    return node_like(node, node.entries() | {"mode": node_like(mode, int(mode.text(), 8))})


def ignore(keys: Keys, *names: str) -> None:
    """Removes the Compose options ``names`` from ``keys``, and warns that Swarm ignores them."""
    for name in names:
        if (node := keys.pop(name, None)) and node.value:
            node.report.ignore(node.path)
