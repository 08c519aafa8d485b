"""Runs Pulumi's preview, and turns its events into a plan."""

import json
from collections.abc import Mapping, Sequence
from typing import Final

from cloudlet.errors import SetupError
from cloudlet.operations.pulumi_cli import passphrase_advice
from cloudlet.pulumi_run import process
from cloudlet.pulumi_run.events import Event, Props, parse
from cloudlet.pulumi_run.launch import Launch
from components.phones import cleanup
from components.project.run_options import RunOptions

from . import events, lab_wide, phones, secret_names, stacks
from .model import STATE, Item, Plan, PlanAction

# Pulumi masks a secret inside a plain value only in its events, not in its usual JSON output.
VARIABLES: Final = {"PULUMI_ENABLE_STREAMING_JSON_PREVIEW": "true"}
# Pulumi closes its plugins in turn, but allows five seconds for all. On a busy computer, it then
# reports the last ones as crashed, with an empty dump of their output (``ReleaseContext`` in
# https://github.com/pulumi/pulumi/blob/v3.259.0/pkg/host/host.go).
_EMPTY_DUMP: Final = "we have dumped the STDOUT and STDERR streams of the plugin:"


def run(lab: str, options: Sequence[str] = (), limit: str = "") -> tuple[Plan, int]:
    """Runs `pulumi preview`, and returns the plan and Pulumi's exit code."""
    engine_events, printed, status = events_of(lab, options, {}, limit=limit)
    return from_events(lab, engine_events, printed, status=status), status


def events_of(
    lab: str,
    options: Sequence[str],
    variables: Mapping[str, str],
    copy_root: str = "",
    limit: str = "",
) -> tuple[list[Event], str, int]:
    """Runs `pulumi preview` with more options and environment variables. Returns its events, its
    other output, and its exit code."""
    words = ("preview", "--stack", lab, "--json", "--non-interactive", *options)
    try:
        launch = Launch(words, variables={**VARIABLES, **variables})
    except SetupError as error:
        return [], str(error), 1
    run_options = RunOptions(for_plan=True, previews_command=True, copy_root=copy_root, limit=limit)
    done = process.capture(launch, run_options)
    raw_events, printed = split(done.stdout)
    return [*map(parse, raw_events)], printed + done.stderr, done.returncode


def split(output: str) -> tuple[list[Props], str]:
    """Splits Pulumi's output into its JSON events and its other lines."""
    raw_events: list[Props] = []
    printed = ""
    # Not splitlines, which also splits at characters that JSON does not escape.
    for line in output.split("\n"):
        if line.startswith('{"') and line.endswith("}"):
            raw_events.append(json.loads(line))
        else:
            printed += f"{line}\n"
    return raw_events, printed


def from_events(
    lab: str, engine_events: Sequence[Event], printed: str = "", *, status: int = 0
) -> Plan:
    """Builds a plan from Pulumi's events, its other output ``printed``, and its exit code."""
    messages = events.messages(engine_events, printed)
    steps = events.steps(engine_events)
    if status:
        # If cloudlet fails before it starts Pulumi, its message has no prefix.
        errors = messages.errors or [printed.strip() or f"Pulumi ended with exit code {status}"]
        notes = [note for note in messages.notes if note not in errors[0]]
        errors = [passphrase_advice(lab, error) or error for error in errors]
        failed = Plan(
            lab=lab, notes=tuple(notes), warnings=tuple(messages.warnings), errors=tuple(errors)
        )
        return secret_names.masked(failed, steps)
    count = sum(bool(step.action) and step.is_custom for step in steps)
    errors = [error for error in messages.errors if not error.endswith(_EMPTY_DUMP)]
    plan = Plan(
        lab=lab,
        items=items_of(lab, steps),
        steps=count,
        base=STATE
        if not steps or any(step.action is not PlanAction.ADD for step in steps)
        else None,
        notes=tuple(messages.notes),
        warnings=(*errors, *messages.warnings),
    )
    return secret_names.masked(plan, steps)


def items_of(lab: str, steps: Sequence[events.PreviewStep]) -> tuple[Item, ...]:
    """Returns the entries of a plan for these steps. They may still contain a secret's value."""
    cleaned = {
        step.name
        for step in steps
        if step.type == "Phone" and cleanup.in_force(["volumes"], lab, step.name)
    }
    has_changes = any(step.action and step.is_custom for step in steps)
    of_phones = [*phones.items(steps, cleaned=cleaned)] if has_changes else []
    return (
        *of_phones,
        *stacks.items(steps),
        *lab_wide.names(steps),
        *lab_wide.settings(steps, phones_change=bool(of_phones)),
        *lab_wide.own_resources(steps),
    )
