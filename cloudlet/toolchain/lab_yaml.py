"""Explains YAML mistakes in a lab's file, because Pulumi names a wrong line and no remedy."""

import codecs
from pathlib import Path
from typing import Any, cast

import yaml

# A larger or deeper file goes to the slower parser of compose files, which has the real limits and
# their messages.
_USUAL_VALUES = 50_000
_USUAL_DEPTH = 50


def mistake(file: Path) -> str:
    """The file's mistake on one line, with its place; empty if it has none."""
    if file.read_bytes().startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return f"{file.name}: is UTF-16 text; save it as UTF-8"
    text = file.read_text("utf-8", "replace")
    try:
        node = yaml.compose(text, Loader=yaml.SafeLoader)
        if outside := [key for key in _keys(node) if ":" in key]:
            return (
                f"{file.name}: {outside[0]} must be under `config:`, two spaces to the right; "
                "Pulumi ignores it where it is"
            )
        if _is_usual(node):
            return ""
    except RecursionError:
        return f"{file.name}: nested too deeply"
    except yaml.YAMLError:
        pass
    # Loading these modules takes longer than reading the file.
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


def _is_usual(root: yaml.Node | None) -> bool:
    """Whether no key is there twice, and the file stays small when its aliases are followed."""
    waiting = [(root, 0)]
    seen = 0
    while waiting:
        node, depth = waiting.pop()
        keys = _keys(node)
        inner = [part for entry in _entries(node) for part in entry]
        if isinstance(node, yaml.SequenceNode):
            inner = node.value
        seen += len(inner)
        if len(keys) != len(set(keys)) or depth > _USUAL_DEPTH or seen > _USUAL_VALUES:
            return False
        waiting += [(item, depth + 1) for item in inner]
    return True
