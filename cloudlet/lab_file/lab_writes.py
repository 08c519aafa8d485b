"""Keeps Pulumi from changing other values when it writes to ``Pulumi.<lab>.yaml``.

Pulumi writes the whole file again from parsed values, so ``022`` becomes 18 and ``1.10`` 1.1.
It also puts quotes around some values, such as ``false``.
"""

import re
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import yaml

from cloudlet.errors import SetupError
from components.base import line_ends, user_files

from . import lab_drafts
from .lab_location import PROJECT

# The keys from the top of the file down to a value.
KeyPath = tuple[str, ...]
_PART = re.compile(r'\["([^"]*)"\]|([^.\[\]]+)')


def at(paths: Iterable[str]) -> Callable[[KeyPath], bool]:
    """Returns a test for the values that a write to Pulumi's config ``paths`` replaces."""
    asked = [
        ("config", *(quoted or bare for quoted, bare in _PART.findall(_short(path))))
        for path in paths
    ]
    return lambda key: any(key[: len(path)] == path[: len(key)] for path in asked)


@contextmanager
def changing_only(file: Path, may_change: Callable[[KeyPath], bool]) -> Generator[Path]:
    """Yields a draft of ``file``. After the block has rewritten that, gives all other values their
    old spelling back, and the draft its line ends. Only then does it replace the file.

    Raises:
        SetupError: the block has lost a value that it should not change.
    """
    with lab_drafts.changing(file) as draft:
        before = draft.read_bytes() if draft.is_file() else b""
        with line_ends.kept(draft):
            yield draft
        if not before or draft.read_bytes() == before:
            return
        old, new = (content.decode("utf-8-sig") for content in (before, draft.read_bytes()))
        kept = {key: scalar.value for key, scalar in scalars(old).items() if not may_change(key)}
        for key in ("secretsprovider", "encryptionsalt", "encryptedkey"):
            # These values are no key. Pulumi fills them in, or omits them.
            if kept.get((key,)) in ("", "default", "passphrase"):
                del kept[key,]
        new = _with_spellings(new, old, kept)
        new_values = {key: scalar.value for key, scalar in scalars(new).items()}
        if lost := [key for key in kept if new_values.get(key, "") != kept[key]]:
            raise SetupError(
                f"{file.name}: Pulumi would change {'.'.join(lost[0]).removeprefix('config.')} "
                "when it writes the file; write this key and its value in quotes. The file has "
                "not changed"
            )
        draft.write_bytes(new.encode())


def scalars(text: str) -> dict[KeyPath, yaml.ScalarNode]:
    """Returns the YAML node of each value. Keys lack the prefix ``cloudlet:``."""
    return dict(_scalars(user_files.compose_yaml(text), ()))


def replaced(text: str, new: Iterable[tuple[yaml.Node, str]]) -> str:
    """Returns the YAML ``text`` with other text in the place of some of its nodes."""
    spans = {(node.start_mark.index, node.end_mark.index): replacement for node, replacement in new}
    for (start, end), value in sorted(spans.items(), reverse=True):
        text = text[:start] + value + text[end:]
    return text


def _with_spellings(text: str, old: str, values: dict[KeyPath, str]) -> str:
    """Gives the ``values`` in ``text`` the spelling that they have in the file's ``old`` text."""
    # Pulumi quotes each value directly under ``config``. Further down, its quotes may be needed.
    unquoted = {
        key
        for key, node in scalars(old).items()
        if key[:-1] == ("config",)
        if old[node.start_mark.index : node.end_mark.index] == node.value
    }
    # Pulumi respells only unquoted numbers, dates, booleans and nulls.
    return replaced(
        text,
        (
            (node, values[key])
            for key, node in scalars(text).items()
            if key in values and re.fullmatch(r"[\w.:+~ -]*", values[key])
            if values[key] != node.value or (node.style and key in unquoted)
        ),
    )


def _scalars(node: yaml.Node | None, path: KeyPath) -> Iterator[tuple[KeyPath, yaml.ScalarNode]]:
    if isinstance(node, yaml.ScalarNode):
        yield path, node
    elif isinstance(node, yaml.SequenceNode):
        for number, item in enumerate(node.value):
            yield from _scalars(item, (*path, str(number)))
    elif isinstance(node, yaml.MappingNode):
        constructor: Any = yaml.constructor.SafeConstructor()
        constructor.flatten_mapping(node)
        for key, item in {_short(str(key.value)): item for key, item in node.value}.items():
            yield from _scalars(item, (*path, key))


def _short(key: str) -> str:
    return key.removeprefix(f"{PROJECT}:")
