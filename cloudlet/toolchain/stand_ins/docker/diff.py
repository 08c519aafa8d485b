"""Finds which properties of a Docker resource change, and whether Pulumi must replace it."""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from difflib import SequenceMatcher
from typing import Any, Literal, cast

from cloudlet.toolchain.stand_ins.plugin.properties import UNKNOWN, has_unknown

from . import paths
from .check import DEFAULTS
from .hashing import in_state_order
from .paths import Path
from .plan import filled_object, plan, same_value
from .schema import Attr, Block, Resource, Values, is_zero

Kind = Literal["ADD", "DELETE", "UPDATE"]


@dataclass(frozen=True, kw_only=True)
class PropertyChange:
    """A change of one property, and whether it requires replacing the resource."""

    kind: Kind
    replace: bool = False


Changes = Iterator[tuple[Path, PropertyChange]]


@dataclass(frozen=True, kw_only=True)
class Difference:
    """A resource's diff. `details` maps property paths to their changes. The lists name top-level
    properties, as in Pulumi's DiffResponse."""

    changes: bool
    details: dict[str, PropertyChange] = field(default_factory=dict[str, PropertyChange])
    replaces: list[str] = field(default_factory=list[str])
    changed: list[str] = field(default_factory=list[str])
    stables: list[str] = field(default_factory=list[str])
    delete_before_replace: bool = False


def diff(resource: Resource, olds: Values, news: Values, ignore: Sequence[str] = ()) -> Difference:
    """Compares a resource's Pulumi state with its new inputs. Neither may have secret markers."""
    planned = plan(resource, olds, news, ignore)
    details = {} if planned is olds else dict(_object(resource.attrs, olds, planned, news, ()))
    replaces = sorted({str(path[0]) for path, change in details.items() if change.replace})
    own_name = DEFAULTS in news and "name" in news and "name" not in news[DEFAULTS]
    return Difference(
        changes=planned is not olds,
        details={paths.show(path): change for path, change in details.items()},
        replaces=replaces,
        changed=sorted({str(path[0]) for path in details}),
        stables=sorted(k for k, a in resource.attrs.items() if a.force_new and k not in replaces),
        # Two resources with the same name cannot exist at the same time.
        delete_before_replace=bool(replaces) and own_name,
    )


def _object(block: Block, old: Values, new: Values, inputs: Any, path: Path) -> Changes:
    known = cast("Values", inputs) if isinstance(inputs, dict) else {}
    for key, attr in block.items():
        yield from _attr(attr, old.get(key), new.get(key), known.get(key), (*path, key))


def _attr(attr: Attr, old: Any, new: Any, inputs: Any, path: Path) -> Changes:
    if not has_unknown(new) and same_value(attr, old, new):
        return
    if old in (None, []) or new in (None, []) or new == UNKNOWN:
        yield path, _whole(attr, old or None, new or None)
    elif attr.one:
        yield from _object(attr.block or {}, old, new, inputs, path)
    elif attr.scalar:
        yield path, PropertyChange(kind="UPDATE", replace=attr.force_new)
    elif attr.kind == "map":
        yield from _map(attr, old, new, path)
    elif attr.kind == "set":
        yield from _set(attr, old, new, inputs, path)
    elif attr.block is not None:
        yield from _list(attr.block, old, new, inputs, path)
    else:
        yield from _strings(attr, old, new, path)


def _whole(attr: Attr, old: Any, new: Any) -> PropertyChange:
    kind: Kind = "ADD" if old is None else "DELETE" if new is None else "UPDATE"
    value = old if new is None or new == UNKNOWN else new
    return PropertyChange(kind=kind, replace=_forces(attr, value))


def _forces(attr: Attr, value: Any) -> bool:
    """Returns whether `attr`, or a property that is set inside `value`, forces a replacement."""
    if attr.force_new:
        return True
    if attr.block is None or value is None or value == UNKNOWN:
        return False
    items = cast("list[Any]", value if isinstance(value, list) else [value])
    return any(_forces_object(attr.block, item) for item in items)


def _forces_object(block: Block, value: Any) -> bool:
    if not isinstance(value, dict):
        return False
    values = cast("Values", value)
    return any(
        _forces(attr, values[key]) for key, attr in block.items() if values.get(key) is not None
    )


def _map(attr: Attr, old: Values, new: Values, path: Path) -> Changes:
    for key in sorted({*old, *new}):
        if old.get(key) == new.get(key):
            continue
        kind: Kind = "ADD" if key not in old else "DELETE" if key not in new else "UPDATE"
        yield (*path, key), PropertyChange(kind=kind, replace=attr.force_new)


def _list(block: Block, old: list[Any], new: list[Any], inputs: Any, path: Path) -> Changes:
    given = cast("list[Any]", inputs) if isinstance(inputs, list) else []
    for i in range(max(len(old), len(new))):
        where = (*path, i)
        if i >= len(old) or i >= len(new) or new[i] == UNKNOWN:
            kind: Kind = "ADD" if i >= len(old) else "DELETE" if i >= len(new) else "UPDATE"
            value = new[i] if i < len(new) else old[i]
            yield where, PropertyChange(kind=kind, replace=_forces_object(block, value))
        else:
            yield from _object(block, old[i], new[i], given[i] if i < len(given) else None, where)


def _strings(attr: Attr, old: list[Any], new: list[Any], path: Path) -> Changes:
    matcher = SequenceMatcher(None, old, new, autojunk=False)
    removed: set[int] = set()
    added: set[int] = set()
    for tag, i, j, k, m in matcher.get_opcodes():
        if tag != "equal":
            removed.update(range(i, j))
            added.update(range(k, m))
    for i in sorted(removed | added):
        kind: Kind = "UPDATE" if i in removed & added else "ADD" if i in added else "DELETE"
        yield (*path, i), PropertyChange(kind=kind, replace=attr.force_new)


def _set(attr: Attr, old: list[Any], new: list[Any], inputs: Any, path: Path) -> Changes:
    element = Attr(kind="list", one=True, block=attr.block) if attr.block else Attr(kind="string")
    old, new = _ordered(attr, old), _ordered(attr, new)
    removed = [i for i, item in enumerate(old) if not _among(element, item, new)]
    added = [i for i, item in enumerate(new) if not _among(element, item, old)]
    places = _places(element, [new[i] for i in added], inputs)
    if places is None:
        # The new elements cannot be located in the inputs, so the whole set is reported as changed.
        yield path, PropertyChange(kind="UPDATE", replace=attr.force_new)
        return
    additions = dict(zip(places, (new[i] for i in added), strict=True))
    for i in sorted({*removed, *additions}):
        before, after = old[i] if i in removed else None, additions.get(i)
        where = (*path, i)
        if before is not None and after is not None and attr.block is not None:
            yield from _object(attr.block, before, after, None, where)
            continue
        kind: Kind = "ADD" if before is None else "DELETE" if after is None else "UPDATE"
        changed = before if after is None else after
        forced = attr.force_new or _forces_object(attr.block or {}, changed)
        yield where, PropertyChange(kind=kind, replace=forced)


def _ordered(attr: Attr, items: list[Any]) -> list[Any]:
    return items if has_unknown(items) else in_state_order(attr, items)


def _among(element: Attr, item: Any, others: list[Any]) -> bool:
    return any(same_value(element, item, other) for other in others)


def _places(element: Attr, additions: list[Any], inputs: Any) -> list[int] | None:
    """Returns each added set element's index in the list `inputs`; None if one is missing there."""
    given = cast("list[Any]", inputs) if isinstance(inputs, list) else []
    if element.block is not None:
        block = element.block
        given = [g if is_zero(g) or g == UNKNOWN else filled_object(block, g) for g in given]
    places: list[int] = []
    for item in additions:
        matches = (
            i
            for i, g in enumerate(given)
            if i not in places and (g == item or same_value(element, item, g))
        )
        place = next(matches, None)
        if place is None:
            return None
        places.append(place)
    return places
