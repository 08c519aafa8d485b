"""Explains YAML mistakes in ``Pulumi.<lab>.yaml``, as Pulumi names a wrong line and no remedy."""

import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, cast

import yaml

from components.base import user_files
lazy from components.compose import ComposeError
lazy from components.compose.yaml_text import parse

_KNOWN_TAG: Final = re.compile(
    r"tag:yaml\.org,2002:(map|seq|str|int|float|bool|null|timestamp|binary|merge|value)"
)


def mistake(file: Path) -> str:
    """Describes the file's first YAML error and its position in one line; empty if valid."""
    try:
        data = user_files.read_bytes(file)
    except OSError as error:
        return f"{file.name}: cannot be read: {error.strerror}"
    try:
        text = data.decode()
    except UnicodeDecodeError as error:
        line = data.count(b"\n", 0, error.start) + 1
        return f"{file.name}: line {line}: is not UTF-8 text; save it as UTF-8"
    if "\n" not in text.rstrip() and "\r" in text.rstrip():
        return f"{file.name}: has the line ends of an old Mac; save it with Unix line ends"
    try:
        node = user_files.compose_yaml(text)
        if outside := [key for key in _keys(node) if ":" in key]:
            return (
                f"{file.name}: {outside[0]} must be under `config:`, two spaces to the right; "
                "Pulumi ignores it where it is"
            )
        if lost := _lost_value(node):
            return f"{file.name}: {lost}"
        if not _has_duplicate_key(node):
            return ""
    except user_files.YamlLimitError as error:
        return f"{file.name}: {error}"
    except user_files.YamlError:
        pass
    # The parser for compose files explains more mistakes, but is slow to import.
    try:
        parse(text, source=file.name)
    except ComposeError as error:
        return str(error)
    return ""


def lost_value(file: Path) -> str:
    """Describes the first value that Pulumi has read incompletely, without any error of its own.
    Empty if there is none, or if the file is missing or invalid."""
    try:
        lost = _lost_value(user_files.compose_yaml(user_files.read_bytes(file)))
    except OSError, ValueError:
        return ""
    return lost and f"{file.name}: {lost}"


def _lost_value(top: yaml.Node | None) -> str:
    if node := next(_misread(top), None):
        position = user_files.position(node.start_mark)
        return f"{position}a value that begins with ! or & must be in quotes"
    return ""


def _entries(node: yaml.Node | None) -> list[tuple[Any, yaml.Node]]:
    if isinstance(node, yaml.MappingNode):
        return cast("list[tuple[Any, yaml.Node]]", node.value)
    return []


def _keys(node: yaml.Node | None) -> list[str]:
    return [str(key.value) for key, _ in _entries(node) if isinstance(key, yaml.ScalarNode)]


def _misread(node: yaml.Node | None) -> Iterator[yaml.Node]:
    """Yields the values whose first word Pulumi would take for a tag or an anchor, and drop."""
    if node is None:
        return
    is_empty = isinstance(node, yaml.ScalarNode) and not (node.value or node.style)
    has_text = node.end_mark.index > node.start_mark.index
    if (is_empty and has_text) or not _KNOWN_TAG.fullmatch(node.tag):
        yield node
    items = cast("list[yaml.Node]", node.value) if isinstance(node, yaml.SequenceNode) else []
    for child in (*items, *(child for _, child in _entries(node))):
        yield from _misread(child)


def _has_duplicate_key(node: yaml.Node | None) -> bool:
    if isinstance(node, yaml.SequenceNode):
        return any(map(_has_duplicate_key, node.value))
    keys = _keys(node)
    return len(keys) != len(set(keys)) or any(
        _has_duplicate_key(child) for _, child in _entries(node)
    )
