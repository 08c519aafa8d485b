"""Pulumi's JSON form of a resource. Only this package may import this module."""

import json
from dataclasses import dataclass
from typing import Any, Final, Never, NewType, Protocol, cast

from components.base.errors import CloudletError

# Opaque, so that pyright refuses code that indexes a resource instead of asking a record.
SavedResource = NewType("SavedResource", object)

# The key by which Pulumi marks a secret, whether encrypted or not.
SECRET: Final = "4dabf18193072939515e22adb298388d"


class MissingValueError(CloudletError):
    """The state lacks a value that each release has stored, or has it only encrypted."""


class _HasResource(Protocol):
    @property
    def resource(self) -> SavedResource: ...


@dataclass(frozen=True)
class _Field:
    """A record's value, at a ``path`` such as ``inputs.service``. It is read on demand, so that a
    fault in one value stops only the commands that need it."""

    path: str

    def __set__(self, _record: object, _value: Never) -> None:
        raise AttributeError(f"{self.path} is read-only")


class Maybe[T](_Field):
    """None if the value is missing or encrypted. Parts of a value may still be encrypted."""

    def __get__(self, record: _HasResource, _owner: type) -> T | None:
        return _readable(record.resource, self.path)


class Always[T](_Field):
    """Raises MissingValueError where :class:`Maybe` is None."""

    def __get__(self, record: _HasResource, _owner: type) -> T:
        if (value := _readable(record.resource, self.path)) is None:
            raise MissingValueError(
                f"Pulumi's state has no readable {self.path} for {at(record.resource, 'urn')}; "
                "`pulumi stack export` shows what it has"
            )
        return value


def _readable(resource: SavedResource, path: str) -> Any:
    value: Any = plain(at(resource, path))
    return None if isinstance(value, dict) and SECRET in value else cast("Any", value)


def at(resource: object, path: str) -> Any:
    """Returns the value at a path, even an encrypted one; None if there is none."""
    value: Any = resource
    for key in path.split("."):
        holder = _unwrapped(value)
        value = cast("dict[str, Any]", holder).get(key) if isinstance(holder, dict) else None
    return value


def has_encrypted(resource: object, *paths: str) -> bool:
    """Returns whether any part of the values at these paths is encrypted."""
    return '"ciphertext"' in json.dumps([at(resource, path) for path in paths])


def plain(value: Any) -> Any:
    """Returns a copy of a value without Pulumi's wrappers around decrypted secrets."""
    value = _unwrapped(value)
    if isinstance(value, dict):
        return {key: plain(item) for key, item in cast("dict[str, Any]", value).items()}
    if isinstance(value, list):
        return [plain(item) for item in cast("list[Any]", value)]
    return value


def _unwrapped(value: Any) -> Any:
    match value:
        case {"4dabf18193072939515e22adb298388d": _, "plaintext": str(text)}:
            return _unwrapped(json.loads(text))
        case _:
            return value


def dynamic(noun: str) -> str:
    """Returns the type of one of cloudlet's dynamic resources, such as ``RollCall``."""
    return f"pulumi-python:dynamic/cloudlet:{noun}"
