"""Finds the strings in a service's spec that a preview must not show. Does no I/O.

A provider receives all values as plain text, and an old secret may no longer be in the lab's config
file. So the Pulumi state records where in each spec the secrets are.
"""

import re
from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import pairwise
from typing import Any, Final, cast

from components.compose import Logging, Service
from components.compose.identifiers import IMAGE_LABEL
from components.compose.model import Healthcheck, SecretMark
from components.compose.secret_marks import contains
from components.compose.secret_places import PUBLIC_KEYS
from components.project import typed_passwords
from components.remote.swarm_objects import HealthSpec, ServiceSpec

from .drift import PLACES, value_at
from .fingerprints import is_plain_part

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
    return [_path_of(key) for key in keys if key in PLACES and key not in PUBLIC_KEYS]


def variable_paths(spec: ServiceSpec, names: Collection[str]) -> list[str]:
    """Returns the paths of the environment variables with these names."""
    return [
        path for path, text in _texts_of(spec, ["environment"]) if text.partition("=")[0] in names
    ]


def _marked_paths(spec: ServiceSpec, mark: SecretMark) -> list[str]:
    if mark.key not in PLACES:
        return []
    if mark.entry:
        return [f"{_path_of(mark.key)}/{mark.entry}"]
    texts_by_path = dict(_texts_of(spec, [mark.key]))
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
    words = pairwise(_texts_of(spec, ("entrypoint", "command", "healthcheck")))
    return {
        *(path for (_, one), (path, word) in words if typed_passwords.follows_option(one, word)),
        *(path for path, text in texts(spec) if typed_passwords.is_password(path, text)),
    }


def encrypted(
    spec: ServiceSpec, paths: Collection[str], encrypt: Callable[[str | float], object]
) -> ServiceSpec:
    """Returns the spec with ``encrypt`` applied to the strings at ``paths``, to the numbers at or
    below them, and to all likely passwords."""
    always = dict(_texts_of(spec, _ALWAYS_ENCRYPTED))
    # Commands read these two from the state without the passphrase.
    chosen = {*paths, *typed_paths(spec), *always} - {"/Name", _path_of("image")}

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


def free_texts(spec: ServiceSpec) -> set[str]:
    """Returns the strings under the compose keys that commonly get a secret variable."""
    options = (text for path, text in texts(spec) if any(option in path for option in _OPTIONS))
    model_texts = _texts_of(spec, _MODEL_VALUES)
    return {*options, *(text for path, text in model_texts if not path.endswith(IMAGE_LABEL))}


def _texts_of(spec: ServiceSpec, keys: Collection[str]) -> Iterator[tuple[str, str]]:
    for key in keys:
        yield from texts(value_at(spec, key), _path_of(key))


def _path_of(key: str) -> str:
    return "/".join(("", *PLACES[key]))


def doubtful_paths(spec: ServiceSpec, parts: Mapping[str, str]) -> list[str]:
    """Returns the JSON paths in a spec that may hold secrets, if Pulumi's state has no such list.

    ``parts`` has that old state's hash of each compose key, such as ``environment``. Keys with a
    secret were hashed differently, so the hash shows which keys had one, but not in which value.
    """
    doubtful = [
        _path_of(key)
        for key, as_in_model in _MODEL_VALUES.items()
        if (value := value_at(spec, key)) and not is_plain_part(as_in_model(value), parts.get(key))
    ]
    # For an image with a secret, ``parts`` has a hash in place of the name.
    if re.fullmatch("[0-9a-f]{8}", parts.get("image", "")):
        doubtful.append(_path_of("image"))
    return [
        path
        for path, _ in texts(spec)
        if any(f"{path}/".startswith(f"{key}/") for key in doubtful)
        or any(options in path for options in _OPTIONS)
    ]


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


def _healthcheck(check: HealthSpec) -> Healthcheck:
    return Healthcheck(
        test=tuple(check.get("Test", ())),
        interval=check.get("Interval"),
        timeout=check.get("Timeout"),
        start_period=check.get("StartPeriod"),
        start_interval=check.get("StartInterval"),
        retries=check.get("Retries"),
    )


# The compose keys that may hold a secret, each with a converter from the spec to the model.
_MODEL_VALUES: Final[Mapping[str, Callable[[Any], object]]] = {
    **dict.fromkeys(
        ("entrypoint", "command", "labels", "hostname", "user", "group_add", "working_dir"),
        lambda value: value,
    ),
    "sysctls": dict,
    "environment": lambda variables: dict(variable.partition("=")[::2] for variable in variables),
    "deploy.labels": lambda labels: {key: labels[key] for key in labels if key != IMAGE_LABEL},
    "healthcheck": _healthcheck,
    "logging": lambda driver: Logging(driver=driver["Name"], options=driver.get("Options", {})),
}
_OPTIONS: Final = ("/DriverConfig/Options/", "/VolumeOptions/Labels/", "/DriverOpts/")
