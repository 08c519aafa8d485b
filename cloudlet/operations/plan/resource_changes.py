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


def between(old: Props, new: Props, changed: Iterable[str] = ()) -> tuple[ValueChange, ...]:
    """Returns the inputs that differ. If Pulumi hides either value, both are hidden. If it hides
    both, only its own list of ``changed`` inputs tells whether they differ."""
    before, after = dict(_flat(old, "")), dict(_flat(new, ""))
    named = {_key_at(path, [*before, *after]) for path in changed}
    secret = tuple(
        f"{key}."
        for key, setting in (*before.items(), *after.items())
        if SECRET in (as_text(setting) or "")
    )

    def shown(key: str, value: object) -> str | None:
        text = as_text(_masked(key, value))
        # Pulumi may hide a whole map on one side, whose entries the other side has.
        return SECRET if text and f"{key}.".startswith(secret) else text

    changes: list[ValueChange] = []
    for key in dict.fromkeys([*after, *before]):
        text = as_text(after.get(key))
        if as_text(before.get(key)) != text or (key in named and SECRET in (text or "")):
            one, other = shown(key, before.get(key)), shown(key, after.get(key))
            if other and one == other:
                other = other.replace(SECRET, NEW_SECRET)
            changes.append(ValueChange(key, one, other))
    return tuple(changes)


def _key_at(path: str, keys: Iterable[str]) -> str | None:
    """Returns the flat key that has Pulumi's path. The longest wins, as key.pub does over key."""
    dotted = f"{_dotted(path)}."
    return max((key for key in keys if dotted.startswith(f"{key}.")), key=len, default=None)


def _dotted(path: str) -> str:
    """Writes a path of Pulumi with dots only: ``files["a.txt"][0]`` becomes ``files.a.txt.0``."""
    return re.sub(r'\["(.*?)"\]|\[(\d+)\]', r".\1\2", path).removeprefix(".").replace('\\"', '"')


def _flat(props: Props, prefix: str) -> Iterator[tuple[str, object]]:
    # Pulumi's own inputs begin with two underscores.
    for key in sorted(key for key in props if not key.startswith("__")):
        if inner := section(props, key):
            yield from _flat(inner, f"{prefix}{key}.")
        else:
            yield prefix + key, props[key]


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
