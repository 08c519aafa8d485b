"""Checks a resource's inputs as the official pulumi-docker plugin does, with the same defaults."""

import hashlib
import itertools
import os
from dataclasses import dataclass, field
from typing import Any, Final, cast

from cloudlet.toolchain.stand_ins.plugin.properties import UNKNOWN, Secret

from .paths import Path, show
from .schema import Attr, Block, Resource, is_zero

DEFAULTS: Final = "__defaults"
_RESERVED: Final = frozenset({DEFAULTS, "__meta", "__pulumi_raw_state_delta"})
_NAME_LENGTH: Final = 255


@dataclass(frozen=True, kw_only=True)
class Naming:
    """Pulumi's autonaming settings, for a Docker resource without an explicit name.

    `mode` and `proposed` come from Pulumi's engine. With "" the plugin generates the name, with
    "propose" and "enforce" it uses `proposed`, and "disable" requires an explicit name.
    """

    resource: str
    seed: bytes = b""
    mode: str = ""
    proposed: str = ""


@dataclass(kw_only=True)
class Checked:
    """The checked `inputs` for Pulumi to store, and the failures as (property path, reason)."""

    inputs: dict[str, Any] = field(default_factory=dict[str, Any])
    failures: list[tuple[str, str]] = field(default_factory=list[tuple[str, str]])


def check(
    resource: Resource, news: dict[str, Any], olds: dict[str, Any], naming: Naming
) -> Checked:
    """Validates a Docker resource's new Pulumi inputs; returns them with secrets marked."""
    result = Checked()
    result.inputs = _object(resource.attrs, news, (), result.failures)
    if resource.title == "service":
        _check_conflicts(result)
    _keep_old_defaults(resource.attrs, result.inputs, news, olds)
    _name(result, olds, naming)
    if resource.exactly_one_of:
        given = [key for key in resource.exactly_one_of if key in news]
        if len(given) != 1:
            allowed = " and ".join(resource.exactly_one_of)
            result.failures.append((resource.exactly_one_of[0], f"give exactly one of {allowed}"))
    result.inputs = mark_secrets(resource.attrs, result.inputs)
    return result


def mark_secrets(attrs: Block, values: dict[str, Any]) -> dict[str, Any]:
    """Returns the values, with those that the schema declares sensitive marked as secret."""
    marked = dict(values)
    for key, attr in attrs.items():
        value = values.get(key)
        if value is not None and attr.sensitive:
            marked[key] = Secret(value)
        elif attr.block is not None and isinstance(value, dict):
            marked[key] = mark_secrets(attr.block, cast("dict[str, Any]", value))
    return marked


def _keep_old_defaults(block: Block, inputs: Any, news: Any, olds: Any) -> None:
    """Gives each omitted property that has a default its old value, if that was a default too.

    A refresh drops an empty list of defaults, and the official plugin then takes every old value
    for a default: ``applyDefaults`` in
    https://github.com/pulumi/pulumi-terraform-bridge/blob/master/pkg/tfbridge/schema.go
    """
    if not all(isinstance(value, dict) for value in (inputs, news, olds)):
        return
    for key, attr in block.items():
        if key in news:
            for item, new, old in _counterparts(attr, inputs.get(key), news[key], olds.get(key)):
                _keep_old_defaults(attr.block or {}, item, new, old)
        elif attr.default is not None and key in olds and key in olds.get(DEFAULTS, [key]):
            # An old null is kept, too: the property then has no value.
            if olds[key] is None:
                inputs.pop(key, None)
                inputs[DEFAULTS] = sorted({*inputs[DEFAULTS]} - {key})
            else:
                inputs[key] = olds[key]
                inputs[DEFAULTS] = sorted({*inputs[DEFAULTS], key})


def _counterparts(attr: Attr, inputs: Any, news: Any, olds: Any) -> list[tuple[Any, Any, Any]]:
    """Returns each object of a property as checked, as given, and as it was. The elements of a list
    correspond by position. In a set, the most similar ones do, even if they have no equal value."""
    if not all(isinstance(value, list) for value in (inputs, news, olds)):
        return [(inputs, news, olds)]
    if attr.kind != "set" or not all(isinstance(item, dict) for item in (*news, *olds)):
        return list(zip(inputs, news, olds, strict=False))
    pairs = itertools.product(range(len(news)), range(len(olds)))
    matched: dict[int, int] = {}
    for new, old in sorted(pairs, key=lambda pair: -_similarity(news[pair[0]], olds[pair[1]])):
        if new not in matched and old not in matched.values():
            matched[new] = old
    return [(inputs[new], news[new], olds[old]) for new, old in matched.items()]


def _similarity(new: dict[str, Any], old: dict[str, Any]) -> int:
    return sum(3 if new[key] == old[key] else 1 for key in new.keys() & old.keys())


def _name(result: Checked, olds: dict[str, Any], naming: Naming) -> None:
    inputs = result.inputs
    if "name" in inputs:
        return
    result.failures[:] = [failure for failure in result.failures if failure[0] != "name"]
    if "name" in olds and "name" in olds.get(DEFAULTS, ["name"]):
        inputs["name"] = olds["name"]
    elif naming.mode == "disable":
        result.failures.append(("name", "automatic naming is disabled, so a name must be given"))
        return
    elif naming.mode in ("enforce", "propose"):
        inputs["name"] = naming.proposed
    else:
        suffix = hashlib.sha256(naming.seed or os.urandom(32)).hexdigest()[:7]
        inputs["name"] = f"{naming.resource[: _NAME_LENGTH - 8]}-{suffix}"
    inputs[DEFAULTS] = sorted([*inputs[DEFAULTS], "name"])


def _check_conflicts(result: Checked) -> None:
    if result.inputs.get("convergeConfig") is not None:
        result.failures.append(("convergeConfig", "needs the official docker plugin"))
    mode = result.inputs.get("mode")
    if not isinstance(mode, dict) or cast("dict[str, Any]", mode).get("global") is not True:
        return
    if "replicated" in mode:
        result.failures.append(("mode.global", "a service is either global or replicated"))


def _object(
    attrs: Block, values: dict[str, Any], path: Path, failures: list[tuple[str, str]]
) -> dict[str, Any]:
    result: dict[str, Any] = {}
    defaults: list[str] = []
    for key, value in values.items():
        if key in _RESERVED:
            continue
        attr = attrs.get(key)
        if attr is None or attr.output:
            known = ", ".join(k for k, a in attrs.items() if not a.output)
            failures.append((show((*path, key)), f"unknown property; known are {known}"))
            continue
        result[key] = _value(attr, value, (*path, key), failures)
    for key, attr in attrs.items():
        if key in result:
            continue
        if attr.required:
            failures.append((show((*path, key)), "is missing"))
        # A false, zero or empty default is left out of the inputs; the plan applies it anyway.
        if not is_zero(attr.default):
            result[key] = attr.default
            defaults.append(key)
    result[DEFAULTS] = sorted(defaults)
    return result


def _value(attr: Attr, value: Any, path: Path, failures: list[tuple[str, str]]) -> Any:
    if value == UNKNOWN:
        return UNKNOWN
    if attr.scalar:
        return _scalar(attr, value, path, failures)
    if attr.kind == "map":
        if not isinstance(value, dict):
            return _reject_type("a map", path, failures)
        text = Attr(kind="string")
        entries = cast("dict[str, Any]", value)
        return {k: _scalar(text, v, (*path, k), failures) for k, v in entries.items()}
    if attr.one:
        return _single(attr, value, path, failures)
    items = cast("list[Any]", value if isinstance(value, list) else [value])
    element = Attr(kind="list", one=True, block=attr.block) if attr.block else Attr(kind="string")
    return [_value(element, item, (*path, i), failures) for i, item in enumerate(items)]


def _single(attr: Attr, value: Any, path: Path, failures: list[tuple[str, str]]) -> Any:
    if isinstance(value, list):
        items = cast("list[Any]", value)
        if len(items) > 1:
            return _reject_type("one object", path, failures)
        value = items[0] if items else None
    if value is None or value == UNKNOWN:
        return value
    if not isinstance(value, dict) or attr.block is None:
        return _reject_type("an object", path, failures)
    return _object(attr.block, cast("dict[str, Any]", value), path, failures)


def _scalar(attr: Attr, value: Any, path: Path, failures: list[tuple[str, str]]) -> Any:
    if value == UNKNOWN:
        return UNKNOWN
    if isinstance(value, dict | list) or value is None:
        return _reject_type(
            {"int": "a number", "bool": "a boolean"}.get(attr.kind, "a string"), path, failures
        )
    match attr.kind:
        case "string":
            result = _text(value)
        case "int":
            if isinstance(value, str) and not value.removeprefix("-").isdecimal():
                return _reject_type("a whole number", path, failures)
            result = int(value)
        case _:
            if not isinstance(value, bool) and value not in ("true", "false"):
                return _reject_type("true or false", path, failures)
            result = value in (True, "true")
    if attr.validate and (reason := attr.validate(result)):
        failures.append((show(path), reason))
    return result


def _text(value: Any) -> str:
    if isinstance(value, bool):
        return "true" if value else "false"
    return value if isinstance(value, str) else f"{value}"


def _reject_type(expected: str, path: Path, failures: list[tuple[str, str]]) -> None:
    failures.append((show(path), f"expected {expected}"))
