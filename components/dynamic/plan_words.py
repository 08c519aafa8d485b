"""Describes changed resource inputs with old and new values; Pulumi's diff shows only names.

Values that a preview does not know yet are omitted.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import Any, cast

from pulumi.output import Unknown

from components.compose.image_references import familiar
from components.compose.report import one_line
from components.compose.units import SECOND
from components.project import run_options
from components.project.plan_data import task_history

# The parts of a phone's connection that the user configures, by the property of :class:`ssh.Host`.
_CONNECTION_FIELDS = {
    "host": "SSH host",
    "port": "SSH port",
    "user": "SSH user",
    "key_file": "key",
    "host_key": "host key",
}
NOTHING = "none"
# The parts of a service that cloudlet adds to those of the compose file.
_ADDED = {
    "as_compose": "may restart once to behave as with docker compose",
    "guard_port": "restarts once to get a guard against two tasks on its data",
    "pinned_volumes": "stays on the phone that has its volumes",
    "pinned_folders": "stays on the phone that has the data of its bind mounts",
    "default_sysctls": "restarts once to keep idle or interrupted database connections open",
}


def difference(key: str, old: Any, new: Any) -> Iterator[str]:
    """Describes a changed value, as in ``availability active → drain``, if Pulumi already knows
    both values. Yields nothing under `cloudlet preview`, which prints the values itself."""
    is_known = not isinstance(old, Unknown) and not isinstance(new, Unknown)
    if old != new and is_known and not is_for_plan():
        yield one_line(f"{key} {_format_value(old)} → {_format_value(new)}")


def is_for_plan() -> bool:
    """Returns whether this run's Pulumi events are read by the command `cloudlet preview`."""
    return run_options.current().for_plan


def differences(olds: Any, news: Any, prefix: str = "") -> Iterator[str]:
    """Yields one line for each key whose value differs between two mappings."""
    if isinstance(olds, Mapping) and isinstance(news, Mapping):
        one, other = cast("Mapping[str, Any]", olds), cast("Mapping[str, Any]", news)
        for key in sorted({*one, *other}):
            yield from difference(f"{prefix}{key}", one.get(key), other.get(key))


def aspect_changes(aspect: str, old: Any, new: Any) -> Iterator[str]:
    """Yields lines with the old and new values of the phone setting ``aspect``, such as wifi."""
    if isinstance(old, Mapping) and isinstance(new, Mapping):
        yield from differences(old, new, "daemon.json: ")
    else:
        yield from difference(aspect, old, new)


def swarm_changes(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[str]:
    """Yields preview lines for changed swarm settings, whose durations are nanosecond strings."""
    for key in ("heartbeat", "certificate_expiry"):
        one, other = (int(inputs[key]) / SECOND for inputs in (olds, news))
        yield from difference(f"{key.replace('_', ' ')} in seconds", one, other)
    yield from difference("task history", task_history(olds), task_history(news))


def connection_changes(olds: Any, news: Any) -> Iterator[str]:
    """Yields preview lines for the differences between a phone's old and new SSH settings."""
    if isinstance(olds, Mapping) and isinstance(news, Mapping):
        one, other = cast("Mapping[str, Any]", olds), cast("Mapping[str, Any]", news)
        for key, word in _CONNECTION_FIELDS.items():
            yield from difference(word, one.get(key), other.get(key))


def member_changes(olds: Mapping[str, Any], news: Mapping[str, Any]) -> Iterator[str]:
    """Yields preview lines for changes to the role, availability and labels of a Swarm node."""
    for key in ("role", "availability"):
        yield from difference(key, olds.get(key), news[key])
    yield from differences(olds.get("labels"), news["labels"], "label ")


def service_changes(olds: Mapping[str, str], news: Mapping[str, str] | Unknown) -> list[str]:
    """Returns preview lines that name a service's changed compose settings. ``olds`` and ``news``
    map each setting to a hash, except the image, whose old and new names are shown. In a preview,
    ``news`` is unknown if the image must still be built."""
    if isinstance(news, Unknown):
        return []
    # Pulumi passes the keys in arbitrary order.
    keys = dict.fromkeys([*_ADDED, *sorted({*news, *olds})])
    changed = [key for key in keys if olds.get(key) != news.get(key)]
    changes = [
        _ADDED[key] if key in _ADDED and key not in olds else key.replace("_", " ")
        for key in changed
        if key != "image"
    ]
    if "image" in changed:
        changes.insert(0, f"image {familiar(olds['image'])} → {familiar(news['image'])}")
    return changes


def additions(olds: Mapping[str, str], news: Mapping[str, str] | Unknown) -> list[str]:
    """Returns preview lines for settings that cloudlet newly adds to a service's compose keys."""
    if isinstance(news, Unknown):
        return []
    return [words for key, words in _ADDED.items() if key in news and key not in olds]


def _format_value(value: Any) -> str:
    if value is None or value == "":
        return NOTHING
    if isinstance(value, float) and value.is_integer():
        return f"{value:.0f}"
    if isinstance(value, Sequence) and not isinstance(value, str):
        return ", ".join(_format_value(part) for part in cast("Sequence[Any]", value)) or NOTHING
    return str(value)
