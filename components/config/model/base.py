"""What all maps of a lab's file have in common."""

from __future__ import annotations

from pydantic import BaseModel, ConfigDict
from pydantic.alias_generators import to_camel


class Written(BaseModel):
    """A map of a lab's file, as the user wrote it."""

    model_config = ConfigDict(
        strict=True,
        frozen=True,
        extra="forbid",
        alias_generator=to_camel,
        # No error may contain a secret, whoever prints it.
        hide_input_in_errors=True,
        # Only `Configuration` validates, so the other classes need no validator of their own.
        defer_build=True,
    )
