"""Validates a component's keyword arguments by the rules of a lab's config file."""

from typing import Any

from pydantic import TypeAdapter, ValidationError

from components.base.argument_errors import ArgumentValueError


def check_setting(name: str, value: object, setting: Any) -> Any:
    """Returns ``value`` as ``setting``, a type of the config's model. Raises ValueError."""
    try:
        return TypeAdapter[Any](setting).validate_python(value, strict=True)
    except ValidationError as error:
        reason = error.errors()[0]["msg"].removeprefix("Value error, ")
        raise ArgumentValueError(f"{name}: {reason}") from None
