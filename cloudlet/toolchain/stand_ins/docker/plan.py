"""Predicts a resource's properties after an update, by the rules of Terraform's plugin SDK.

A property that the program omits keeps its value if it is computed, takes its default if it has
one, and is cleared otherwise. Null, empty, zero and false count as equal.
"""

from collections.abc import Sequence
from typing import Any, cast

from cloudlet.toolchain.stand_ins.plugin.properties import UNKNOWN, has_unknown

from . import paths
from .schema import Attr, Block, Resource, Values, is_zero


def plan(
    resource: Resource, prior: Values | None, config: Values, ignore: Sequence[str] = ()
) -> Values:
    """Returns the properties that a Docker resource will have after `config` is applied.

    `prior` has its current properties (None if it is new), and is returned if nothing changes.
    """
    planned = _object(resource.attrs, prior or {}, config, create=prior is None)
    for path in ignore:
        planned = paths.keep(prior or {}, planned, paths.parse(path))
    if prior is not None and _same_object(resource.attrs, prior, planned):
        return prior
    planned["id"] = UNKNOWN if prior is None else prior.get("id")
    return planned


def _object(attrs: Block, prior: Values, config: Values, *, create: bool) -> Values:
    return {
        key: _value(attr, prior.get(key), config.get(key), create=create)
        for key, attr in attrs.items()
    }


def _value(attr: Attr, prior: Any, config: Any, *, create: bool) -> Any:
    if config == UNKNOWN:
        return UNKNOWN
    # The official plugin treats an empty block like a missing one, but not an empty list of
    # strings.
    absent = config is None or (config == [] and attr.block is not None)
    if not absent:
        return _given_value(attr, prior, config, create=create)
    if attr.computed:
        return UNKNOWN if create else prior
    if attr.default is not None:
        return _given_value(attr, prior, attr.default, create=create)
    if not create and prior is not None and is_zero(prior):
        return prior
    return attr.empty()


def _given_value(attr: Attr, prior: Any, config: Any, *, create: bool) -> Any:
    """Predicts an attribute that has a value, from the program or from its default."""
    if same_value(attr, prior, config) and prior is not None:
        return prior
    if attr.kind == "map" and has_unknown(config):
        return UNKNOWN
    if attr.block is None:
        return config
    if attr.one:
        inner = cast("Values", prior) if isinstance(prior, dict) else {}
        return _object(attr.block, inner, cast("Values", config), create=create)
    items = cast("list[Any]", config)
    if attr.kind == "set":
        return [_element(attr.block, prior, item) for item in items]
    return _list(attr.block, prior, items, create=create)


def _list(block: Block, prior: Any, config: list[Any], *, create: bool) -> list[Any]:
    olds = cast("list[Any]", prior) if isinstance(prior, list) else []
    return [
        item
        if item == UNKNOWN
        else _object(block, olds[i] if i < len(olds) else {}, item, create=create)
        for i, item in enumerate(config)
    ]


def _element(block: Block, prior: Any, config: Any) -> Any:
    """Predicts one element of a set. Sets have no order, so `prior` is searched by value."""
    if config == UNKNOWN:
        return config
    filled = filled_object(block, config)
    olds = cast("list[Any]", prior) if isinstance(prior, list) else []
    return next((old for old in olds if _same_object(block, old, filled)), filled)


def filled_object(block: Block, values: Values) -> Values:
    """Fills each property that `values` lacks with its default in `block`, or an empty value."""
    return {key: _filled(attr, values.get(key)) for key, attr in block.items()}


def _filled(attr: Attr, value: Any) -> Any:
    if value is None and attr.default is not None:
        return attr.default
    if value is None:
        return None if attr.kind in ("int", "bool", "map") else attr.zero()
    return attr.map_objects(filled_object, value)


def same_value(attr: Attr, old: Any, new: Any) -> bool:
    """Returns whether Terraform's plugin SDK treats two values of a property as equal."""
    if has_unknown(new) or has_unknown(old):
        return False
    if attr.one and (old, new) == (None, {}):
        # A new block is a change, even if all of its properties are ignored.
        return False
    if is_zero(old) or is_zero(new):
        return is_zero(old) and is_zero(new)
    if attr.ratio:
        return float(old) == float(new)
    if attr.kind == "map" or attr.scalar:
        return old == new
    if attr.one:
        return _same_object(attr.block or {}, old, new)
    return _same_items(attr, old, new)


def _same_items(attr: Attr, old: list[Any], new: list[Any]) -> bool:
    if len(old) != len(new):
        return False
    if attr.kind == "list":
        return all(_same_item(attr, o, n) for o, n in zip(old, new, strict=True))
    return all(any(_same_item(attr, o, n) for o in old) for n in new) and all(
        any(_same_item(attr, o, n) for n in new) for o in old
    )


def _same_item(attr: Attr, old: Any, new: Any) -> bool:
    return old == new if attr.block is None else _same_object(attr.block, old, new)


def _same_object(block: Block, old: Values, new: Values) -> bool:
    return all(same_value(attr, old.get(key), new.get(key)) for key, attr in block.items())


def settle(resource: Resource, read: Values, planned: Values, *, applied: bool) -> Values:
    """Merges the properties that Docker reports with the planned ones, as Terraform's SDK does.

    `applied` is true after a create or update: a set-valued property then keeps its planned value,
    if known, and an absent collection equals an empty one. A refresh takes the values in `read`.
    """
    result = _settle_object(resource.attrs, read, planned, applied)
    result["id"] = read["id"]
    return result


def _settle_object(block: Block, read: Values, planned: Values, applied: bool) -> Values:
    return {
        key: _settle(attr, read.get(key), planned.get(key), applied) for key, attr in block.items()
    }


def _settle(attr: Attr, read: Any, planned: Any, applied: bool) -> Any:
    if planned == UNKNOWN:
        return read
    collection = not attr.scalar and not attr.one
    if collection and applied and is_zero(read) and is_zero(planned):
        return planned
    if planned is None:
        return read
    if attr.kind == "set":
        return planned if applied and not has_unknown(planned) else read
    if attr.kind == "string":
        return planned if read is None and planned == "" else read
    if attr.block is None or read is None:
        return read
    if attr.one:
        return _settle_object(attr.block, read, planned, applied)
    if len(read) != len(planned):
        return read
    return [_settle_object(attr.block, r, p, applied) for r, p in zip(read, planned, strict=True)]
