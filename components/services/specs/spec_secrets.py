"""Finds the strings in a service's spec that a preview must not show. Does no I/O.

A provider receives all values as plain text, and an old secret may no longer be in the lab's config
file. So the Pulumi state records where in each spec the secrets are.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import pairwise
from typing import Any, Final, cast

from components.base import typed_passwords
from components.compose import Service
from components.compose.model import SecretMark
from components.compose.secret_marks import contains
from components.compose.secret_places import PUBLIC_KEYS
from components.remote.swarm_objects import ServiceSpec

from .drift import PLACES, value_at

# Passwords are typed into these keys, so the state always encrypts them. If one of them later
# becomes a secret, Pulumi's own diff then cannot print it as the old value.
_ALWAYS_ENCRYPTED: Final = ("environment", "command", "entrypoint", "healthcheck")
# These keys are split into words, so a secret may lose its spaces, quotes or separators.
_SPLIT: Final = ("command", "entrypoint", "extra_hosts")


def secret_paths(spec: ServiceSpec, service: Service, secrets: Collection[str]) -> list[str]:
    """Returns the key paths, such as ``/Labels/a``, of the strings in a service's spec that have
    one of its marked secrets, or one of ``secrets``."""
    marks = service.secret_marks
    marked = {
        path for mark in marks if mark.key != "environment" for path in _marked_paths(spec, mark)
    }
    marked.update(variable_paths(spec, {mark.entry for mark in marks if mark.key == "environment"}))
    return [
        path
        for path, text in texts(spec)
        if path in marked or any(contains(text, secret) for secret in secrets)
    ]


def number_paths(keys: Collection[str]) -> list[str]:
    """Returns the paths of those compose ``keys`` whose numbers the state can encrypt."""
    return [path_of(key) for key in keys if key in PLACES and key not in PUBLIC_KEYS]


def variable_paths(spec: ServiceSpec, names: Collection[str]) -> list[str]:
    """Returns the paths of the environment variables with these names."""
    return [
        path for path, text in texts_of(spec, ["environment"]) if text.partition("=")[0] in names
    ]


def _marked_paths(spec: ServiceSpec, mark: SecretMark) -> list[str]:
    if mark.key not in PLACES:
        return []
    if mark.entry:
        return [f"{path_of(mark.key)}/{mark.entry}"]
    texts_by_path = dict(texts_of(spec, [mark.key]))
    value = mark.value.strip().casefold()
    paths = [path for path, text in texts_by_path.items() if value in text.casefold()]
    if mark.key in _SPLIT and (not paths or re.search(r"""[\s'"\\]""", value)):
        return [*texts_by_path]
    return paths or [
        path for path, text in texts_by_path.items() if text and text.casefold() in value
    ]


def typed_paths(spec: ServiceSpec) -> set[str]:
    """Returns the paths of the strings that look like a password because of the label or the
    option before them."""
    words = pairwise(texts_of(spec, ("entrypoint", "command", "healthcheck")))
    return {
        *(path for (_, one), (path, word) in words if typed_passwords.follows_option(one, word)),
        *(path for path, text in texts(spec) if typed_passwords.is_password(path, text)),
    }


def encrypted(
    spec: ServiceSpec, paths: Collection[str], encrypt: Callable[[str | float], object]
) -> ServiceSpec:
    """Returns the spec with ``encrypt`` applied to the strings at ``paths``, to the numbers at or
    below them, and to all likely passwords."""
    always = dict(texts_of(spec, _ALWAYS_ENCRYPTED))
    # Commands read these two from the state without the passphrase.
    chosen = {*paths, *typed_paths(spec), *always} - {"/Name", path_of("image")}

    def protect(path: str, value: Any) -> Any:
        if isinstance(value, str):
            is_secret = path in chosen or typed_passwords.masked(value) != value
            return encrypt(value) if is_secret else value
        if type(value) in (int, float) and any(
            f"{path}/".startswith(f"{parent}/") for parent in paths
        ):
            return encrypt(value)
        return value

    return mapped(spec, protect)


def mapped(value: Any, change: Callable[[str, Any], object], path: str = "") -> Any:
    """Returns a copy of a spec in which ``change`` has replaced each scalar, given its path."""
    if isinstance(value, dict):
        inner = cast("dict[str, Any]", value)
        return {key: mapped(inner[key], change, f"{path}/{key}") for key in inner}
    if isinstance(value, list):
        items = enumerate(cast("list[Any]", value))
        return [mapped(child, change, f"{path}/{at}") for at, child in items]
    return change(path, value)


def texts_of(spec: ServiceSpec, keys: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yields the path and the value of each string under these compose keys."""
    for key in keys:
        yield from texts(value_at(spec, key), path_of(key))


def path_of(key: str) -> str:
    """Returns the path of a compose key in a spec."""
    return "/".join(("", *PLACES[key]))


def texts(value: Any, path: str = "") -> Iterator[tuple[str, str]]:
    """Yields the path and the value of each string in a spec."""
    if isinstance(value, str):
        yield path, value
    elif isinstance(value, Mapping):
        for key, inner in cast("dict[str, Any]", value).items():
            yield from texts(inner, f"{path}/{key}")
    elif isinstance(value, list):
        for number, inner in enumerate(cast("list[Any]", value)):
            yield from texts(inner, f"{path}/{number}")
