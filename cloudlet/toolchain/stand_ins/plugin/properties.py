"""Converts a resource's properties to plain Python, with secrets and unknown values."""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, Final

from google.protobuf import struct_pb2

# The markers of the engine's wire format.
_SIGNATURE: Final = "4dabf18193072939515e22adb298388d"
_SECRET: Final = "1b47061264138c4ac30d75fd1eb44270"
_OUTPUT: Final = "d0e6a833031e9bbcd3f4e8bde6ca49a4"
_UNKNOWN_STRING: Final = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
_UNKNOWNS: Final = frozenset(
    {
        _UNKNOWN_STRING,
        "1c4a061d-8072-4f0a-a4cb-0ff528b18fe7",
        "3eeb2bf0-c639-47a8-9e75-3b44932eb421",
        "6a19a0b0-7e62-4c92-b797-7f8e31da9cc2",
        "030794c1-ac77-496b-92df-f27374a8bd58",
        "e48ece36-62e2-4504-bad9-02848725956a",
        "dd056dcd-154b-4c76-9bd3-c8f88648b5ff",
    }
)


@dataclass(frozen=True)
class Unknown:
    """A property value that Pulumi knows only after another resource has been created."""


UNKNOWN: Final = Unknown()


@dataclass(frozen=True)
class Secret:
    """A value that Pulumi encrypts in its state and hides in its output."""

    value: Any = field(repr=False)


def public(value: Any) -> Any:
    """Returns the value with all secret markers removed, at any depth."""
    match value:
        case Secret():
            return public(value.value)
        case dict():
            return {key: public(item) for key, item in value.items()}
        case list():
            return [public(item) for item in value]
        case _:
            return value


def has_unknown(value: Any) -> bool:
    """Returns whether any part of the value is unknown."""
    return any(isinstance(part, Unknown) for part in _parts(value))


def has_secret(value: Any) -> bool:
    """Returns whether any part of the value is secret."""
    return any(isinstance(part, Secret) for part in _parts(value))


def secret_texts(value: Any) -> Iterator[str]:
    """Yields every string that is secret, or is inside a secret value."""
    for secret in _parts(value, into_secrets=False):
        if isinstance(secret, Secret):
            yield from (part for part in _parts(secret) if isinstance(part, str))


def decode(struct: struct_pb2.Struct, *, nulls: bool = False) -> dict[str, Any]:
    """Decodes properties from Pulumi's wire format, with whole numbers as `int`.

    Null entries are dropped unless `nulls` is set, as the official plugins do with inputs.
    """
    values = {key: _decode(value, nulls) for key, value in struct.items()}
    return {key: value for key, value in values.items() if nulls or public(value) is not None}


def encode(values: Mapping[str, Any]) -> struct_pb2.Struct:
    """Encodes properties in Pulumi's wire format."""
    struct = struct_pb2.Struct()
    struct.update(_marked(dict(values)))
    return struct


def _parts(value: Any, *, into_secrets: bool = True) -> Iterator[Any]:
    yield value
    if isinstance(value, Secret) and into_secrets:
        yield from _parts(value.value)
    elif isinstance(value, dict | list):
        members = value.values() if isinstance(value, dict) else value
        for item in members:
            yield from _parts(item, into_secrets=into_secrets)


def _decode(value: Any, nulls: bool) -> Any:
    match value:
        case struct_pb2.Struct() if _SIGNATURE in value:
            return _decode_signed({key: _decode(item, nulls) for key, item in value.items()})
        case struct_pb2.Struct():
            return decode(value, nulls=nulls)
        case struct_pb2.ListValue():
            return [_decode(item, nulls) for item in value.items()]
        case float() if value.is_integer():
            return int(value)
        case _:
            return UNKNOWN if value in _UNKNOWNS else value


def _decode_signed(fields: dict[str, Any]) -> Any:
    if fields[_SIGNATURE] == _SECRET:
        return Secret(fields.get("value"))
    if fields[_SIGNATURE] == _OUTPUT:
        value = fields.get("value", UNKNOWN)
        return Secret(value) if fields.get("secret") else value
    # Assets, archives and resources: passed on as they are.
    return fields


def _marked(value: Any) -> Any:
    """Returns a property value as JSON, with secrets and unknowns in Pulumi's wire format."""
    match value:
        case Unknown():
            return _UNKNOWN_STRING
        case Secret():
            return {_SIGNATURE: _SECRET, "value": _marked(value.value)}
        case dict():
            return {key: _marked(item) for key, item in value.items()}
        case list():
            return [_marked(item) for item in value]
        case None | bool() | int() | float() | str():
            return value
        case _:
            raise TypeError(f"not a property value: {type(value).__name__}")
