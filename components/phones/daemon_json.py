"""Merges cloudlet's Docker settings into a ``daemon.json``, and removes them. Does no I/O."""

import json
import re
from collections.abc import Iterator, Mapping
from typing import Any, cast

from components.base.errors import CloudletError
from components.compose.units import whole_numbers
from components.images.registry_place import RegistryPlace

# A running Docker reads these keys without a restart.
_REGISTRY_LISTS = ("registry-mirrors", "insecure-registries")
_DIAGNOSTIC_PORT = "network-diagnostic-port"
# The port accepts only local connections. include/dockerd.sh reads its number from daemon.json.
_DIAGNOSTIC_PORT_NUMBER = 7945
# These log drivers take the options of :func:`wanted`. Docker does not start if its driver gets an
# option that it does not know.
LIMITED_DRIVERS = ("local", "json-file")
# Keys that a reload corrupts in Docker 29, each with the release that fixes it:
# https://github.com/moby/moby/commit/e30b1d5495, and the release notes of 29.8.2.
_DAMAGED_BY_RELOAD = {"dns": (29, 3, 0), "default-address-pools": (29, 8, 2)}


class DaemonJsonError(ValueError, CloudletError):
    """Docker would reject the phone's ``daemon.json``. The message gives the reason."""


def wanted(
    *,
    registry_mirror: str | None,
    log_max_size: str,
    log_max_files: int,
    registry: RegistryPlace | None = None,
    diagnostic_port: bool = False,
) -> dict[str, Any]:
    """Returns cloudlet's Docker settings: log rotation, and the lab's mirror and registry.

    Docker tries the lab's pull-through cache first, then the mirror, then Docker Hub.
    """
    keys: dict[str, Any] = {
        "log-driver": "local",
        "log-opts": {"max-size": log_max_size, "max-file": str(log_max_files)},
    }
    if log_max_files == 1:
        # Otherwise the driver refuses to start any container.
        keys["log-opts"]["compress"] = "false"
    mirrors = [f"http://{registry.cache}"] if registry else []
    if registry_mirror:
        mirrors.append(registry_mirror)
    insecure = [registry.images] if registry else []
    for mirror in mirrors:
        scheme, _, place = mirror.partition("://")
        if scheme == "http":
            insecure.append(place.rstrip("/"))
    if mirrors:
        keys["registry-mirrors"] = mirrors
    if insecure:
        keys["insecure-registries"] = insecure
    if diagnostic_port:
        keys[_DIAGNOSTIC_PORT] = _DIAGNOSTIC_PORT_NUMBER
    return keys


def differ_in_registries(one: Mapping[str, Any], other: Mapping[str, Any]) -> bool:
    """Returns whether two ``daemon.json`` values differ only in the registries to pull from."""
    return _differing(one, other).issubset(_REGISTRY_LISTS)


def is_reloaded(current: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Returns whether a reload, without a restart, applies this change of Docker's ``daemon.json``.

    A reload does not apply the removal of ``registry-mirrors`` or ``insecure-registries``.
    """
    return _differing(current, new) <= (new.keys() & _REGISTRY_LISTS) | {_DIAGNOSTIC_PORT}


def adds_log_limits(old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Returns whether cloudlet's settings ``new`` need a restart only for the first limits of logs.
    These wait for the phone's next boot, because a restart empties the tasks' anonymous volumes."""
    if "log-opts" in old or new.get("log-driver") not in LIMITED_DRIVERS:
        return False
    limits = {key: new[key] for key in ("log-driver", "log-opts") if key in new}
    return "log-opts" in new and is_reloaded({**limits, **old}, new)


def needs_restart(old: Mapping[str, Any], new: Mapping[str, Any]) -> bool:
    """Returns whether `up` restarts Docker for this change of cloudlet's settings."""
    return not is_reloaded(old, new) and not adds_log_limits(old, new)


def without_restart(old: Mapping[str, Any], new: Mapping[str, Any]) -> str:
    """Returns the preview's words for a change of cloudlet's settings that restarts nothing."""
    start = f"new {', '.join(sorted(_differing(old, new)))}; Docker"
    if adds_log_limits(old, new):
        return f"{start} does not restart, so the settings for logs apply after a phone's next boot"
    return f"{start} reads them without a restart"


def reload_warnings(config: Mapping[str, Any], version: str) -> Iterator[str]:
    """Warns of each ``daemon.json`` key in ``config`` that this Docker version breaks on reload."""
    release = tuple(map(int, re.findall(r"\d+", version)[:3]))
    for key, repaired in _DAMAGED_BY_RELOAD.items():
        if key in config and (not release or (29,) < release < repaired):
            yield (
                f'/etc/docker/daemon.json has "{key}", which Docker 29 before '
                f"{'.'.join(map(str, repaired))} damages when cloudlet reloads it; upgrade Docker, "
                "or remove this key"
            )


def _differing(one: Mapping[str, Any], other: Mapping[str, Any]) -> set[str]:
    return {key for key in (*one, *other) if one.get(key) != other.get(key)}


def parse(text: str) -> dict[str, Any]:
    """Parses ``daemon.json``. An empty text gives an empty dict. Raises DaemonJsonError."""
    if not text.strip():
        return {}
    try:
        value = json.loads(text)
    except ValueError as error:
        raise DaemonJsonError(f"is not JSON ({error})") from None
    if not isinstance(value, dict):
        raise DaemonJsonError("is not a JSON object")
    config = cast(dict[str, Any], value)
    for key in _REGISTRY_LISTS:
        if not isinstance(config.get(key) or [], list):
            raise DaemonJsonError(f"has no list as {key}, which Docker refuses")
    return config


def merge(existing: Mapping[str, Any], managed: Mapping[str, Any]) -> dict[str, Any]:
    """Merges cloudlet's settings (``managed``) into an ``existing`` ``daemon.json``.
    Lists of registries are extended, and other values are replaced."""
    result = dict(existing)
    for key, value in whole_numbers(managed).items():
        if key in _REGISTRY_LISTS:
            items: list[Any] = result.get(key) or []
            result[key] = items + [item for item in value if item not in items]
        else:
            result[key] = value
    return result


def unmerge(
    current: Mapping[str, Any], managed: Mapping[str, Any], original: Mapping[str, Any]
) -> dict[str, Any]:
    """Removes cloudlet's settings (``managed``) from the ``current`` Docker config, and restores
    the values from before the merge (``original``). A value that was changed since then stays."""
    result = dict(current)
    for key, value in whole_numbers(managed).items():
        if key in _REGISTRY_LISTS:
            kept: list[Any] = original.get(key) or []
            items: list[Any] = result.get(key) or []
            rest = [item for item in items if item not in value or item in kept]
            if rest or key in original:
                result[key] = rest or original.get(key, rest)
            else:
                result.pop(key, None)
        elif result.get(key) == value:
            if key in original:
                result[key] = original[key]
            else:
                del result[key]
    return result


def registries(value: Mapping[str, Any]) -> dict[str, Any]:
    """Returns only the keys for registry mirrors and insecure registries."""
    return {key: value[key] for key in _REGISTRY_LISTS if key in value}


def dump(value: Mapping[str, Any]) -> str:
    """Serializes ``daemon.json``; an empty dict gives an empty text."""
    return json.dumps(value, indent=2) + "\n" if value else ""
