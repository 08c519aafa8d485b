"""Finds the passwords that depend on a surprising rule of Compose's merge.

A database keeps the password with which it first started, and a plan hides the value. So a file
must leave no doubt about a password, where any other value only gets a warning.
"""

from collections.abc import Callable, Mapping

from components.base.typed_passwords import is_credential_name, masked
from components.compose.node import YamlNode
from components.compose.report import Report

from .dotenv import parse_file
from .nodes import Keys, entries, items, text
from .overriding import identity

# Returns an env file's text; None if there is none.
Read = Callable[[YamlNode], str | None]


def has_password(name: str, value: str) -> bool:
    """Returns whether a setting is a password, or has one in a URL or an option."""
    return is_credential_name(name) or masked(value) != value


def differing(
    one: YamlNode, other: YamlNode, variables: Mapping[str, str], read: Read
) -> list[str]:
    """Returns the names of the passwords that differ between two forms of a service."""
    ours, theirs = (_settings(side.entries(), variables, read) for side in (one, other))
    names = [
        name
        for name, value in ours.items()
        if value != theirs.get(name, value)
        and (has_password(name, value) or has_password(name, theirs[name]))
    ]
    if _secrets(one.entries()) != _secrets(other.entries()):
        names.append("secrets")
    return names


def _settings(service: Keys, variables: Mapping[str, str], read: Read) -> dict[str, str]:
    values: dict[str, str] = {}
    for file in (entry.entries() for entry in items(service, "env_file")):
        if "path" in file:
            content = read(file["path"]) or ""
            values |= parse_file(
                content, text(file, "format"), variables, Report(source=""), values
            )
    for name, node in entries(service, "environment").items():
        values[name] = variables.get(name, "") if node.value is None else node.scalar()
    for key in ("command", "entrypoint"):
        values[key] = " ".join(str(word.value) for word in items(service, key))
    return values


def _secrets(service: Keys) -> dict[str, str]:
    """Returns the secret that a service gets at each target."""
    return {
        identity(item, "secrets"): text(item.entries(), "source")
        if item.is_mapping
        else item.text()
        for item in items(service, "secrets")
    }
