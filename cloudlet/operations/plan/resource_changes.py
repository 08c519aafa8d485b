"""Compares the inputs of a resource from the user's own program, with passwords masked. No I/O."""

import re
from collections.abc import Iterable, Iterator, Mapping
from itertools import pairwise
from typing import cast

from cloudlet.pulumi_run.events import section
from components.base import typed_passwords
from components.base.redaction import SECRET
from components.services.specs.spec_changes import NEW_SECRET

from .events import Props, as_text
from .model import ValueChange

# The names that lead to a value through nested maps. A name may contain dots.
type _Key = tuple[str, ...]


def between(old: Props, new: Props, changed: Iterable[str] = ()) -> tuple[ValueChange, ...]:
    """Returns the inputs that differ. If Pulumi hides either value, both are hidden. If it hides
    both, only its own list of ``changed`` inputs tells whether they differ."""
    before, after = dict(_flat(old, ())), dict(_flat(new, ()))
    # Pulumi lists the plain names of inputs, which may contain dots, as well as paths.
    paths = ((entry,) if entry in old or entry in new else _segments(entry) for entry in changed)
    named = {_holder(path, [*before, *after]) for path in paths}
    secret = [
        key
        for key, setting in (*before.items(), *after.items())
        if SECRET in (as_text(setting) or "")
    ]

    def shown(key: _Key, value: object) -> str | None:
        text = as_text(_masked(".".join(key), value))
        # Pulumi may hide a whole map on one side, whose entries the other side has.
        return SECRET if text and _holder(key, secret) else text

    changes: list[ValueChange] = []
    for key in dict.fromkeys([*after, *before]):
        text = as_text(after.get(key))
        if as_text(before.get(key)) != text or (key in named and SECRET in (text or "")):
            one, other = shown(key, before.get(key)), shown(key, after.get(key))
            if other and one == other:
                other = other.replace(SECRET, NEW_SECRET)
            changes.append(ValueChange(".".join(key), one, other))
    return tuple(changes)


def _holder(path: _Key, keys: Iterable[_Key]) -> _Key | None:
    """Returns the innermost key whose value is at the path, or contains it."""
    return max((key for key in keys if path[: len(key)] == key), key=len, default=None)


def _segments(path: str) -> _Key:
    """Splits a path of Pulumi: ``files["a.txt"][0]`` has ``files``, ``a.txt`` and ``0``."""
    found = re.findall(r'\["(.*?)"\]|([^.\[\]]+)', path)
    return tuple(plain or quoted.replace('\\"', '"') for quoted, plain in found)


def _flat(props: Props, parent: _Key) -> Iterator[tuple[_Key, object]]:
    # Pulumi's own inputs begin with two underscores.
    for name in sorted(name for name in props if not name.startswith("__")):
        if inner := section(props, name):
            yield from _flat(inner, (*parent, name))
        else:
            yield (*parent, name), props[name]


def _masked(name: str, value: object) -> object:
    if isinstance(value, str):
        return SECRET if typed_passwords.is_password(name, value) else typed_passwords.masked(value)
    if isinstance(value, Mapping):
        entry = cast("Props", value)
        # Providers write a label or a variable as {name: …, value: …}.
        label = str(entry.get("name") or entry.get("label"))
        return {key: _masked(label if key == "value" else key, entry[key]) for key in entry}
    if isinstance(value, list):
        return [
            SECRET if typed_passwords.follows_option(str(one), str(word)) else _masked("", word)
            for one, word in pairwise(["", *cast("list[object]", value)])
        ]
    return value
