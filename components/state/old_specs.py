"""Finds the strings that may be secret in a spec whose release did not record them. Does no I/O.

This is no step of :mod:`.migration`, because it needs the decrypted spec, and yields only a doubt.
"""

import re
from collections.abc import Callable, Mapping
from typing import Any, Final

from components.compose import Logging
from components.compose.identifiers import IMAGE_LABEL
from components.compose.model import Healthcheck
from components.remote.swarm_objects import HealthSpec, ServiceSpec
from components.services.specs.drift import value_at
from components.services.specs.fingerprints import is_plain_part
from components.services.specs.spec_secrets import path_of, texts, texts_of


def free_texts(spec: ServiceSpec) -> set[str]:
    """Returns the strings under the compose keys that commonly get a secret variable."""
    options = (text for path, text in texts(spec) if any(option in path for option in _OPTIONS))
    model_texts = texts_of(spec, _MODEL_VALUES)
    return {*options, *(text for path, text in model_texts if not path.endswith(IMAGE_LABEL))}


def doubtful_paths(spec: ServiceSpec, parts: Mapping[str, str]) -> list[str]:
    """Returns the JSON paths in a spec that may hold secrets, if Pulumi's state has no such list.

    ``parts`` has that old state's hash of each compose key, such as ``environment``. Keys with a
    secret were hashed differently, so the hash shows which keys had one, but not in which value.
    """
    doubtful = [
        path_of(key)
        for key, as_in_model in _MODEL_VALUES.items()
        if (value := value_at(spec, key)) and not is_plain_part(as_in_model(value), parts.get(key))
    ]
    # For an image with a secret, ``parts`` has a hash in place of the name.
    if re.fullmatch("[0-9a-f]{8}", parts.get("image", "")):
        doubtful.append(path_of("image"))
    return [
        path
        for path, _ in texts(spec)
        if any(f"{path}/".startswith(f"{key}/") for key in doubtful)
        or any(options in path for options in _OPTIONS)
    ]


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
