"""Prints a stack's notes, which need no action, only if they have changed since the last `up`."""

import json
from typing import Any, cast

import pulumi
from pulumi.output import UNKNOWN

from components.compose import StackSpec
from components.compose.folders.filler import mark_of
from components.dynamic import program_state
from components.state.stacks import DeployedStack

from .placeholders import Placeholders


def print_if_new(spec: StackSpec, placeholders: Placeholders) -> pulumi.Input[str]:
    """Returns the input ``noted`` of the stack's Compatibility, for the next run to compare."""
    if not spec.notes:
        return ""
    digest = mark_of(spec.name, json.dumps(spec.notes).encode())
    if all(old.noted != digest for old in DeployedStack.all(program_state.if_readable() or ())):
        for line in spec.notes:
            pulumi.info(placeholders.in_words(line))
    # A saved plan may come from a computer with other notes.
    return cast("Any", UNKNOWN) if pulumi.runtime.is_dry_run() else digest
