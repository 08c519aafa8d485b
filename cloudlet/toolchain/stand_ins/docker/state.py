"""Builds a resource's Pulumi state as the official pulumi-docker plugin does."""

import json
from typing import Any, Final, cast

from cloudlet.toolchain.stand_ins.plugin.properties import has_unknown

from .check import DEFAULTS, mark_secrets
from .hashing import in_state_order
from .schema import Attr, Block, Resource, Values, is_zero, snake, tf_name

_META: Final = "__meta"
_DELTA: Final = "__pulumi_raw_state_delta"


def stored(resource: Resource, values: Values) -> Values:
    """Converts a Docker resource's properties to Pulumi outputs: sorts sets, and marks secrets."""
    result = _ordered(resource.attrs, values)
    result["id"] = values.get("id")
    if has_unknown(result):
        return mark_secrets(resource.attrs, result)
    if resource.schema_version:
        version = str(resource.schema_version)
        result[_META] = json.dumps({"schema_version": version}, separators=(",", ":"))
    delta = _object_delta(resource.attrs, result)
    return mark_secrets(resource.attrs, result) | {_DELTA: delta}


def _ordered(block: Block, values: Values) -> Values:
    return {key: _order(attr, values.get(key)) for key, attr in block.items()}


def _order(attr: Attr, value: Any) -> Any:
    if is_zero(value):
        return value
    value = attr.map_objects(_ordered, value)
    return in_state_order(attr, value) if attr.kind == "set" and not has_unknown(value) else value


# The official plugin stores under `_DELTA` how to convert each state to Terraform's raw state:
# which one-element lists appear as their element ("plu"), which values are maps, and which names
# are not simply snake case. It needs this delta to read the state.


def _object_delta(block: Block, values: Values) -> dict[str, Any]:
    inner: dict[str, Any] = {}
    renamed: dict[str, str] = {}
    for key, attr in block.items():
        delta = _delta(attr, values.get(key))
        if delta:
            inner[key] = delta
        if tf_name(key, attr) != snake(key):
            renamed[key] = attr.tf
    body: dict[str, Any] = {}
    if inner:
        body["ps"] = inner
    if renamed:
        body["renamed"] = renamed
    return {"obj": body}


def _delta(attr: Attr, value: Any) -> dict[str, Any]:
    if attr.one:
        return {"plu": {"i": {} if value is None else _object_delta(attr.block or {}, value)}}
    if value is None or attr.scalar:
        return {}
    if attr.kind == "map":
        return {"map": {}}
    if attr.block is None or not value:
        return {"arr": {}}
    items = cast("list[Values]", value)
    return {"arr": {"el": {str(i): _object_delta(attr.block, v) for i, v in enumerate(items)}}}


def found(block: Block, values: Values) -> Values:
    """Fills in a nested object read from Docker, as the official pulumi-docker plugin does: all
    properties are null if `values` is empty; otherwise each unset property gets its zero value."""
    if not values:
        return dict.fromkeys(block)
    result: Values = {}
    for key, attr in block.items():
        value = values.get(key)
        result[key] = attr.zero() if value is None else attr.map_objects(found, value)
    return result


def refreshed_inputs(resource: Resource, inputs: Values, outputs: Values) -> Values:
    """Returns the properties in `inputs`, with the values that a refresh found (`outputs`)."""
    result, _ = _extract(resource.attrs, inputs, outputs)
    return result


def _extract(block: Block | None, inputs: Values, outputs: Values) -> tuple[Values, bool]:
    result: Values = {}
    unchanged = True
    defaults: list[str] = list(inputs.get(DEFAULTS, []))
    for key, old in inputs.items():
        if key == DEFAULTS or key not in outputs:
            continue
        attr = block.get(key) if block else None
        result[key], kept = _extract_value(attr, old, outputs[key])
        if not kept:
            unchanged = False
            defaults = [name for name in defaults if name != key]
    if DEFAULTS in inputs:
        result[DEFAULTS] = sorted(defaults)
        return result, False
    return result, unchanged


def _extract_value(attr: Attr | None, old: Any, new: Any) -> tuple[Any, bool]:
    block = attr.block if attr else None
    if isinstance(old, dict) and isinstance(new, dict):
        return _extract(block, cast("Values", old), cast("Values", new))
    if isinstance(old, list) and isinstance(new, list):
        return _extract_items(attr, cast("list[Any]", old), cast("list[Any]", new))
    return new, old == new


def _extract_items(attr: Attr | None, old: list[Any], new: list[Any]) -> tuple[Any, bool]:
    element = Attr(kind="list", one=True, block=attr.block) if attr and attr.block else None
    matched = attr is not None and attr.kind == "set" and attr.block is not None
    places = _best_matches(old, new) if matched else {i: i for i in range(len(new))}
    pairs = [(item, new[places[i]]) for i, item in enumerate(old) if i in places]
    extracted = [_extract_value(element, o, n) for o, n in pairs]
    kept = len(pairs) == len(old) and all(same for _, same in extracted)
    return [value for value, _ in extracted], kept


def _best_matches(old: list[Values], new: list[Values]) -> dict[int, int]:
    """Maps indexes in `old` to indexes in `new`, pairing the most similar elements first."""
    scores = [
        (-sum(1 + 2 * (value == n[key]) for key, value in o.items() if key in n), i, j)
        for i, o in enumerate(old)
        for j, n in enumerate(new)
    ]
    places: dict[int, int] = {}
    for _, i, j in sorted(scores):
        if i not in places and j not in places.values():
            places[i] = j
    return places


def imported_inputs(block: Block, outputs: Values) -> Values:
    """Returns an imported resource's inputs: the `outputs` that are required or not the default."""
    result: Values = {}
    for key, attr in block.items():
        value = outputs.get(key)
        if attr.output or (not attr.required and (is_zero(value) or value == attr.default)):
            continue
        result[key] = value if is_zero(value) else attr.map_objects(imported_inputs, value)
    return {**result, DEFAULTS: []}
