"""The base class of the pydantic models for a lab's config file, ``Pulumi.<lab>.yaml``."""

from pydantic import BaseModel, ConfigDict
from pydantic.alias_generators import to_camel


class Written(BaseModel):
    """A map in a lab's file as the user wrote it, before paths and units are resolved."""

    model_config = ConfigDict(
        strict=True,
        frozen=True,
        extra="forbid",
        alias_generator=to_camel,
        # Keeps secrets out of validation errors.
        hide_input_in_errors=True,
        # Only `Configuration` is validated directly, so the other validators are never built.
        defer_build=True,
    )
