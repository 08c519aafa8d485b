"""Reads the steps and messages of a preview from Pulumi's engine events. Does no I/O."""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Final, cast

from cloudlet.pulumi_run.events import (
    ENGINE_GONE,
    Diagnostic,
    EngineStep,
    Event,
    Phase,
    Props,
    name_of,
    without_colours,
)
from components.base.redaction import SECRET
from components.compose.identifiers import NAMESPACE_LABEL
from components.remote.shell import AS_ROOT
from components.services.specs.spec_changes import NOT_KNOWN_YET

from .model import PlanAction

UNKNOWN: Final = "04da6b54-80e4-46f7-96ec-b56ff0331ba9"
# Pulumi marks secrets and other special values with this key.
SIGNATURE: Final = "4dabf18193072939515e22adb298388d"
_OWN_TYPE: Final = re.compile(r"(?:cloudlet:index|pulumi-python:dynamic/cloudlet):(\w+)")
_SEVERITY: Final = re.compile(r"(warning|error): ")
_GENERIC_FAILURES: Final = (
    "preview failed",
    "update failed",
    ENGINE_GONE,
    "an unhandled error occurred: program exited with non-zero exit code: 1",
)
# The engine prints this for `ignore_changes` of a service whose mode changes.
_ENGINE_NOISE: Final = "cannot ignore changes in added or removed elements of the path"
# By component and Pulumi package: an input, and the text that it has in cloudlet's own children.
_MARKS: Final = {
    ("Stack", "docker"): ("labels", NAMESPACE_LABEL),
    ("Phone", "command"): ("create", AS_ROOT),
}
_ACTIONS: Final = {
    "create": PlanAction.ADD,
    "import": PlanAction.ADD,
    "update": PlanAction.CHANGE,
    "delete": PlanAction.REMOVE,
    "replace": PlanAction.REPLACE,
    "create-replacement": PlanAction.REPLACE,
    "import-replacement": PlanAction.REPLACE,
}


@dataclass(frozen=True, kw_only=True)
class PreviewStep:
    """One resource in a Pulumi preview. For cloudlet's own resources, ``type`` is a bare name such
    as ``Phone``. ``action`` is None if the resource is unchanged. ``old`` and ``new`` are its
    inputs; ``outputs`` come from Pulumi's state. ``parent`` is its component's type and name."""

    type: str
    name: str
    parent: tuple[str, str]
    action: PlanAction | None
    is_custom: bool
    old: Props
    new: Props
    outputs: Props
    changed_inputs: frozenset[str]
    urn: str = ""

    @property
    def inputs(self) -> Props:
        return self.new or self.old

    @property
    def is_users(self) -> bool:
        """Whether the user's own program adds this resource, even as the child of a component."""
        if ":" not in self.type or self.type.startswith("pulumi:"):
            return False
        key, mark = _MARKS.get((self.parent[0], self.type.partition(":")[0]), ("", ""))
        if not key or not self.name.startswith(f"{self.parent[1]}-"):
            return True
        value = as_text(self.inputs.get(key)) or ""
        return mark not in value and value not in (SECRET, NOT_KNOWN_YET)


@dataclass
class Messages:
    """The messages of a preview, without duplicates and without their severity prefix."""

    notes: list[str] = field(default_factory=list[str])
    warnings: list[str] = field(default_factory=list[str])
    errors: list[str] = field(default_factory=list[str])


def begun(events: Iterable[Event]) -> list[EngineStep]:
    """Returns the events that announce a step."""
    return [
        event for event in events if isinstance(event, EngineStep) and event.phase is Phase.BEGAN
    ]


def steps(events: Iterable[Event]) -> list[PreviewStep]:
    """Returns one step for each resource, sorted by name."""
    steps_by_urn: dict[str, PreviewStep] = {}
    announced = begun(events)
    parents = {step.parent for step in announced}
    # A deleted resource still has the name of its component from before an alias.
    renamed = {step.old["urn"]: step.urn for step in announced if "urn" in step.old and step.new}
    for step in announced:
        # A run that was refused for a missing alias leaves a component without children.
        if step.deletes and step.is_group and step.urn not in parents:
            continue
        # A replacement has up to three events, and its delete event lacks the new inputs.
        if step.op not in (*_ACTIONS, "same"):
            continue
        urn = renamed.get(step.parent, step.parent)
        parent = urn.split("::", 3)[2:] or ["", ""]
        name = step.urn.split("::", 3)[3]
        if urn != step.parent:
            name = name.replace(name_of(step.parent), parent[1], 1)
        steps_by_urn[step.urn] = PreviewStep(
            type=_short(step.type),
            name=name,
            parent=(_short(parent[0].rpartition("$")[2]), parent[1]),
            action=_ACTIONS.get(step.op),
            is_custom=not step.is_group,
            old=_plain(step.old.get("inputs") or {}),
            new=_plain(step.new.get("inputs") or {}),
            outputs=_plain(step.old.get("outputs") or {}),
            changed_inputs=step.changed_inputs,
            urn=step.urn,
        )
    return sorted(steps_by_urn.values(), key=lambda step: (natural(step.name), step.type))


def messages(events: Iterable[Event], printed: str) -> Messages:
    """Collects the messages from the events and from ``printed``, Pulumi's other output. Resource
    providers cannot send warning events, so they print lines that begin with ``warning:``."""
    diagnostics = [event for event in events if isinstance(event, Diagnostic)]
    diagnostics += [Diagnostic(text=line) for line in without_colours(printed).splitlines()]
    classified: list[tuple[str, str]] = []
    for event in diagnostics:
        text = event.text.rstrip()
        if not text or event.severity == "debug" or event.is_ephemeral:
            continue
        if text.startswith(_ENGINE_NOISE):
            continue
        is_printed = event.severity.startswith("info")
        if is_printed and classified and text.startswith(("- ", " ", "\t")):
            # Each printed line is its own event, so join continuation lines to their message.
            classified[-1] = (classified[-1][0], f"{classified[-1][1]}\n{text}")
        elif prefix := _SEVERITY.match(text):
            classified.append((prefix[1], text[prefix.end() :]))
        else:
            classified.append(("info" if is_printed else event.severity, text))
    result = Messages()
    for severity, text in dict.fromkeys(classified):
        {"warning": result.warnings, "error": result.errors}.get(severity, result.notes).append(
            text
        )
    result.errors = [
        error for error in result.errors if error not in _GENERIC_FAILURES
    ] or result.errors
    # Pulumi calls its providers concurrently, so the order of their messages is random.
    result.notes.sort(key=natural)
    result.warnings.sort(key=natural)
    return result


def as_text(value: object) -> str | None:
    """Formats a Pulumi property's value as it is written in the lab config; None if it is empty."""
    if isinstance(value, bool):
        return str(value).lower()
    if isinstance(value, Mapping):
        pairs = sorted(cast("Props", value).items())
        return ", ".join(f"{key}={as_text(inner) or ''}" for key, inner in pairs) or None
    if isinstance(value, list):
        return ", ".join(as_text(member) or "" for member in cast("list[object]", value)) or None
    return None if value in (None, "") else str(value)


def natural(text: str) -> list[str]:
    """Returns a key for natural sorting: phone-2 comes before phone-10."""
    return [part.zfill(20) if part.isdecimal() else part for part in re.split(r"(\d+)", text)]


def _short(type_: str) -> str:
    return match[1] if (match := _OWN_TYPE.fullmatch(type_)) else type_


def _plain(value: Any) -> Any:
    if isinstance(value, dict):
        props = cast("Props", value)
        return SECRET if SIGNATURE in props else {key: _plain(props[key]) for key in props}
    if isinstance(value, list):
        return [_plain(item) for item in cast("list[Any]", value)]
    return NOT_KNOWN_YET if value == UNKNOWN else value
