"""Computes a remote command's diff, and the outputs that are known in a preview."""

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal

from cloudlet.toolchain.stand_ins.plugin.properties import UNKNOWN, has_unknown

# The plugin requests a replacement only if the whole list of triggers is added or removed. For a
# change of one trigger, Pulumi's SDK requests it.
_REPLACING: Final = frozenset({"triggers"})
OUTPUTS: Final = ("stdout", "stderr")


@dataclass(frozen=True, kw_only=True)
class InputChange:
    """One changed property; `path` is in the format of Pulumi's engine."""

    path: str
    kind: Literal["ADD", "DELETE", "UPDATE"]

    @property
    def replaces(self) -> bool:
        return self.path in _REPLACING

    @property
    def property(self) -> str:
        return re.split(r"[.\[]", self.path, maxsplit=1)[0]


def changes(
    old: Mapping[str, Any], new: Mapping[str, Any], state: Mapping[str, Any], ignore: Sequence[str]
) -> list[InputChange]:
    """Returns the differences between a Pulumi resource's `old` and `new` inputs. Properties in
    `ignore` take their new value from `state`, its properties in the Pulumi state."""
    wanted = {
        name: value
        for name, value in new.items()
        if name != "version" and not name.startswith("__")
    }
    wanted |= {name: state[name] for name in ignore if name in state}
    return list(_differences(dict(old), wanted, ""))


def preview_create(inputs: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a new command's outputs in a preview: its inputs, plus unknown stdout and stderr."""
    return {**inputs, **dict.fromkeys(OUTPUTS, UNKNOWN)}


def preview_update(state: Mapping[str, Any], inputs: Mapping[str, Any]) -> dict[str, Any]:
    """Returns a `remote.Command`'s outputs in a preview; stdout is unknown if an input changed."""
    unsure = any(
        has_unknown(value) or (name in state and state[name] != value)
        for name, value in inputs.items()
    ) or any(name not in inputs for name in state if name not in OUTPUTS)
    printed = {name: UNKNOWN if unsure else state.get(name, "") for name in OUTPUTS}
    return {**inputs, **printed}


def _differences(old: Any, new: Any, path: str) -> Iterator[InputChange]:
    if isinstance(old, dict | list) and type(old) is type(new):
        olds, news = (
            side if isinstance(side, dict) else dict(enumerate(side)) for side in (old, new)
        )
        for key in sorted(olds.keys() | news.keys()):
            inner = _member(path, key)
            if key in olds and key in news:
                yield from _differences(olds[key], news[key], inner)
            else:
                yield InputChange(path=inner, kind="ADD" if key in news else "DELETE")
    elif has_unknown(new) or old != new:
        yield InputChange(path=path, kind="UPDATE")


def _member(path: str, key: str | int) -> str:
    if isinstance(key, int):
        return f"{path}[{key}]"
    if re.search(r"[^A-Za-z0-9_]", key):
        escaped = key.replace('"', '\\"')
        return f'{path}["{escaped}"]'
    return f"{path}.{key}" if path else key
