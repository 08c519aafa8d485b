"""Converts what older releases have stored into today's form, when it is read. Does no I/O.

Each step is idempotent, returns a copy, and leaves encrypted values alone. Commands edit and write
back the state as Pulumi gave it, so no result of a step gets there. The steps spell out the old
names, because those must not follow a change of today's.
"""

from collections.abc import Iterable, Sequence
from typing import Any, Final, cast

from .raw import SavedResource, at, dynamic, plain

_Resource = dict[str, Any]

# The present name of each property that an older release stored under a different name.
_RENAMED: Final = {"amiss": "drift"}
_MIRROR_LABEL: Final = "cloudlet-files."


def properties[T](stored: T) -> T:
    """Converts a resource's inputs or outputs. Returns anything but a dictionary as it is."""
    props = cast("dict[str, Any]", stored)
    if not isinstance(stored, dict) or _RENAMED.keys().isdisjoint(props):
        return cast("T", props)
    return cast("T", {_RENAMED.get(key, key): value for key, value in props.items()})


def resource(stored: _Resource) -> _Resource:
    """Converts the :func:`properties` of a resource, such as the old one in an engine's event."""
    return stored | {key: properties(stored[key]) for key in ("inputs", "outputs") if key in stored}


def resources(stored: Sequence[_Resource]) -> list[SavedResource]:
    """Converts all resources of a state."""
    return [
        SavedResource(_with_variables(_with_marks(resource(one)))) for one in _with_routing(stored)
    ]


def _with_routing(stored: Sequence[_Resource]) -> Iterable[_Resource]:
    """A ``Phone`` had the routing ``host`` only as the argument of its preflight script."""
    phones = {one["parent"] for one in stored if _is_host_preflight(one)}
    for one in stored:
        is_older = one.get("urn") in phones and not at(one, "outputs.routing")
        yield _with(one, "outputs", routing="host") if is_older else one


def _is_host_preflight(one: _Resource) -> bool:
    line = plain(at(one, "inputs.create")) if one.get("type") == "command:remote:Command" else None
    return isinstance(line, str) and one["urn"].endswith("-preflight") and line.endswith(" host")


def _with_variables(one: _Resource) -> _Resource:
    """A ``Stack`` had its variables in the place of ``paths``, and of most only the name."""
    if one.get("type") != "cloudlet:index:Stack" or not at(one, "outputs.source.secrets"):
        return one
    source = plain(at(one, "outputs.source"))
    variables = source.get("variables", {}) | dict.fromkeys(source.pop("secrets"))
    return _with(one, "outputs", source=source | {"variables": variables})


def _with_marks(one: _Resource) -> _Resource:
    """A rollout had no input ``storage``, but a label for each mirrored folder. The step must not
    add that input, which also says that a service is under `compose:`."""
    if one.get("type") != dynamic("Rollout") or at(one, "inputs.storage") is not None:
        return one
    container = at(one, "inputs.spec.TaskTemplate.ContainerSpec")
    labels: dict[str, Any] = plain(at(container, "Labels")) or {}
    by_ending = {
        "_" + label.removeprefix(_MIRROR_LABEL): mark
        for label, mark in labels.items()
        if label.startswith(_MIRROR_LABEL) and isinstance(mark, str)
    }
    sources = (at(mount, "Source") for mount in plain(at(container, "Mounts")) or ())
    marks = {
        volume: next((mark for end, mark in by_ending.items() if volume.endswith(end)), "")
        for volume in sources
        if isinstance(volume, str)
    }
    return _with(one, "inputs", inferred_marks=marks) if marks else one


def _with(one: _Resource, part: str, **values: Any) -> _Resource:
    return one | {part: {**(one.get(part) or {}), **values}}
