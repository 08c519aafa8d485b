"""Prints a stack's notes, which need no action, only if the stack is new or changed."""

import json
from collections.abc import Mapping
from typing import Any, cast

import pulumi
from pulumi.output import UNKNOWN

from components.compose import StackSpec
from components.compose.folders.filler import mark_of
from components.dynamic import program_state
from components.services.specs.fingerprints import content_name, hashed_fields
from components.state.stacks import DeployedStack

from .placeholders import Placeholders


def print_if_new(spec: StackSpec, placeholders: Placeholders) -> pulumi.Input[str]:
    """Returns the input ``noted`` of the stack's Compatibility, for the next run to compare."""
    if not spec.notes:
        return ""
    contents = [*map(content_name, (*spec.configs.values(), *spec.secrets.values()))]
    text = json.dumps([spec.notes, spec.services, contents], sort_keys=True, default=_plain)
    digest = mark_of(spec.name, text.encode())
    if all(old.noted != digest for old in DeployedStack.all(program_state.if_readable() or ())):
        for line in spec.notes:
            pulumi.info(placeholders.in_words(line))
    # A saved plan may come from a computer with other notes.
    return cast("Any", UNKNOWN) if pulumi.runtime.is_dry_run() else digest


def _plain(value: Any) -> object:
    if isinstance(value, Mapping):
        return dict(cast("Mapping[str, Any]", value))
    # Build secrets and the marks of secrets. A set's order differs between runs.
    return None if isinstance(value, bytes | frozenset) else hashed_fields(value)
