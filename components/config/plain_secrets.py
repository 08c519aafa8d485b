"""Finds the secrets that a lab's config file has in plain text, beside encrypted ones.

Pulumi counts a whole map as encrypted if one of its values is, so only the file shows them.
"""

import json
import pathlib
from collections.abc import Collection, Iterator, Mapping
from typing import Final, cast

from components.project import stack_settings
from components.project.hints import set_secret

from .problems import ConfigError

# The maps of secrets, and what `secret --set` needs before a value's path.
_PREFIXES: Final = {
    "secrets": "secrets.",
    "stackSecrets": "",
    "phonePasswords": "phonePasswords.",
    "namePasswords": "namePasswords.",
    "logins": "logins.",
}


def refuse(values: Mapping[str, str], encrypted: Collection[str], file: pathlib.Path) -> None:
    """Raises ConfigError with each such secret. Pulumi's ``values`` must be valid."""
    keys = [key for key in _PREFIXES if key in encrypted and key in values]
    written = stack_settings.own_entries(file) if keys else {}
    problems: list[str] = []
    for key in keys:
        for path in _unencrypted(written.get(f"cloudlet:{key}"), json.loads(values[key]), ()):
            if key != "logins" or path[-1] == "password":
                name = ".".join(path)
                command = set_secret(f"cloudlet:{_PREFIXES[key]}{name}")
                problems.append(f"{key}.{name}: is in plain text; to encrypt it, run {command}")
    if problems:
        raise ConfigError(problems)


def _unencrypted(
    written: object, given: object, path: tuple[str, ...]
) -> Iterator[tuple[str, ...]]:
    if isinstance(written, dict) and isinstance(given, dict):
        in_file = {str(name): item for name, item in cast("dict[object, object]", written).items()}
        for name, value in cast("dict[str, object]", given).items():
            yield from _unencrypted(in_file.get(name), value, (*path, name))
    # The values must be equal, because plain `pulumi` may have read a different file.
    elif path and written is not None and written == given:
        yield path
