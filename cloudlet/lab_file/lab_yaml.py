"""Explains YAML mistakes in ``Pulumi.<lab>.yaml``, as Pulumi names a wrong line and no remedy."""

from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final, cast

import yaml

from components.base import user_files

_KNOWN_TAGS: Final = {
    f"tag:yaml.org,2002:{kind}"
    for kind in [
        "map",
        "seq",
        "str",
        "int",
        "float",
        "bool",
        "null",
        "timestamp",
        "binary",
        "merge",
        "value",
    ]
}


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
        # Pulumi would take the word for a tag, and read an empty value.
        if tagged := next(_with_unknown_tag(node), None):
            position = user_files.position(tagged.start_mark)
            return f"{file.name}: {position}a value that begins with ! must be in quotes"
        if not _has_duplicate_key(node):
            return ""
    except user_files.YamlLimitError as error:
        return f"{file.name}: {error}"
    except user_files.YamlError:
        pass
    # The parser for compose files explains more mistakes, but is slow to import.
    from components.compose import ComposeError  # noqa: PLC0415
    from components.compose.yaml_text import parse  # noqa: PLC0415

    try:
        parse(text, source=file.name)
    except ComposeError as error:
        return str(error)
    return ""


def _entries(node: yaml.Node | None) -> list[tuple[Any, yaml.Node]]:
    if isinstance(node, yaml.MappingNode):
        return cast("list[tuple[Any, yaml.Node]]", node.value)
    return []


def _keys(node: yaml.Node | None) -> list[str]:
    return [str(key.value) for key, _ in _entries(node) if isinstance(key, yaml.ScalarNode)]


def _with_unknown_tag(node: yaml.Node | None) -> Iterator[yaml.Node]:
    if node and node.tag not in _KNOWN_TAGS:
        yield node
    items = cast("list[yaml.Node]", node.value) if isinstance(node, yaml.SequenceNode) else []
    for child in (*items, *(child for _, child in _entries(node))):
        yield from _with_unknown_tag(child)


def _has_duplicate_key(node: yaml.Node | None) -> bool:
    if isinstance(node, yaml.SequenceNode):
        return any(map(_has_duplicate_key, node.value))
    keys = _keys(node)
    return len(keys) != len(set(keys)) or any(
        _has_duplicate_key(child) for _, child in _entries(node)
    )
