"""Parses the events of Pulumi's engine. Does no I/O.

https://github.com/pulumi/pulumi/blob/v3.259.0/sdk/go/common/apitype/events.go
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from enum import Enum
from typing import Any, Final, cast

from components.state import migration

Props = Mapping[str, Any]

_COLOUR: Final = re.compile(r"<\{%.*?%\}>|\x1b\[[0-9;]*m")

# The program's error after the engine has ended a failed run. It adds nothing to the cause.
ENGINE_GONE: Final = "Resource monitor has terminated, shutting down"


class Phase(Enum):
    """How far a step has come. The values are Pulumi's names for the events."""

    BEGAN = "resourcePreEvent"
    ENDED = "resOutputsEvent"
    FAILED = "resOpFailedEvent"


@dataclass(frozen=True, kw_only=True)
class EngineStep:
    """Pulumi's operation on one resource. ``old`` and ``new`` are the resource's states.
    ``new`` is empty after a deletion, and if a refresh has not found the resource."""

    phase: Phase
    urn: str
    op: str
    type: str
    old: Props
    new: Props
    changed_inputs: frozenset[str]
    is_planned: bool

    @property
    def name(self) -> str:
        return name_of(self.urn)

    @property
    def kind(self) -> str:
        return self.type.rpartition(":")[2]

    @property
    def parent(self) -> str:
        return (self.new or self.old).get("parent", "")

    @property
    def inputs(self) -> Props:
        return (self.new or self.old).get("inputs") or {}

    @property
    def is_group(self) -> bool:
        """Whether the resource is a component."""
        return not (self.new or self.old).get("custom")

    @property
    def deletes(self) -> bool:
        return self.op.startswith(("delete", "discard"))


@dataclass(frozen=True, kw_only=True)
class Diagnostic:
    """A message. An ephemeral one is a step's status, which the next one replaces."""

    text: str
    severity: str = "info"
    urn: str = ""
    is_ephemeral: bool = False


@dataclass(frozen=True, kw_only=True)
class RunNews:
    """An event about the whole run: the first has the ``config``, and a late one the ``result``."""

    config: Mapping[str, str] = frozendict()
    result: str = ""
    is_last: bool = False


Event = EngineStep | Diagnostic | RunNews


def parse(event: Props) -> Event:
    """Parses the JSON object of an event."""
    if message := event.get("diagnosticEvent"):
        return Diagnostic(
            text=without_colours(message["message"]),
            severity=message["severity"],
            urn=message.get("urn", ""),
            is_ephemeral=bool(message.get("ephemeral")),
        )
    if phase := next((phase for phase in Phase if phase.value in event), None):
        step = event[phase.value]["metadata"]
        return EngineStep(
            phase=phase,
            urn=step["urn"],
            op=step["op"],
            type=step["type"],
            old=migration.resource(step.get("old") or {}),
            new=step.get("new") or {},
            changed_inputs=frozenset[str]().union(
                step.get("diffs") or (), step.get("detailedDiff") or ()
            ),
            is_planned=bool(event[phase.value].get("planning")),
        )
    if summary := event.get("summaryEvent"):
        return RunNews(result=f"{summary['durationSeconds']} s  {summary.get('result', 'ended')}")
    if prelude := event.get("preludeEvent"):
        return RunNews(config=prelude.get("config") or {})
    # Despite its name, this event ends each run.
    return RunNews(is_last="cancelEvent" in event)


def without_colours(text: str) -> str:
    """Removes Pulumi's colour directives, and those of terminals."""
    return _COLOUR.sub("", text)


def section(props: Props, *keys: str) -> Props:
    """Returns the map at the path ``keys`` in Pulumi properties; empty if secret or absent."""
    for key in keys:
        inner = props.get(key)
        props = cast("Props", inner) if isinstance(inner, Mapping) else {}
    return props


def name_of(urn: str) -> str:
    """Returns the resource name in a URN."""
    return urn.rpartition("::")[2]
