"""Turns Pulumi's engine events into a progress row per phone and Docker stack. Does no I/O."""

import json
import re
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any, Final

from cloudlet.pulumi_run import provider_errors
from cloudlet.pulumi_run.events import (
    ENGINE_GONE,
    Diagnostic,
    EngineStep,
    Event,
    Phase,
    RunNews,
    name_of,
    section,
)
from cloudlet.terminal.printing import plain
from components.compose.identifiers import OWNER_STOPPED_LABEL

from .lines import DisplayLine, Ending, Message, RowKind, RowState
from .steps import PHONE, STACK, SWARM, describe, short_name

_DIFFERS: Final = "differs"
_SEVERITY: Final = re.compile(r"^(?:error|warning): ")
# The engine's final summary, which adds nothing to the actual error.
_ENGINE_SUMMARY: Final = re.compile(r"(?:update|refresh|destroy|preview) (?:failed|canceled)")
_MAX_NAMES: Final = 3
# The Docker provider's resources. cloudlet's dynamic resources report their own drift.
_IN_SWARM: Final = {
    "Service": "service",
    "Network": "network",
    "Secret": "secret",
    "ServiceConfig": "config",
}


@dataclass(kw_only=True)
class _Row:
    part: RowKind
    name: str
    # The running steps by URN, oldest first.
    active: dict[str, EngineStep] = field(default_factory=dict[str, EngineStep])
    # The last status of a step, by its URN.
    status: dict[str, str] = field(default_factory=dict[str, str])
    # The progress of a stack's first data import, which is not a Pulumi step.
    copying: str = ""
    failed: list[EngineStep] = field(default_factory=list[EngineStep])
    began: float | None = None
    ended: float = 0.0
    is_only_expected: bool = False
    is_changed: bool = False
    is_removed: bool = False
    is_member: bool = False
    is_stopped: bool = False
    is_unreachable: bool = False
    # A stack's services: all (None until known), the running ones, and the changed ones.
    services: set[str] | None = None
    running: set[str] = field(default_factory=set[str])
    deployed: set[str] = field(default_factory=set[str])


class Board:
    """The progress of one Pulumi ``command``: up, refresh or destroy."""

    def __init__(self, command: str) -> None:
        self.command = command
        self.ending: Ending | None = None
        # Also true during the first phase of `up --refresh`.
        self.is_reading = command == "refresh"
        self._rows: dict[tuple[RowKind, str], _Row] = {}
        self._owners: dict[str, _Row] = {}
        self._printed: set[str] = set()
        # For each error, the affected rows that its text does not already name.
        self._errors: dict[str, dict[str, None]] = {}
        # The first reason why the docker provider has reached no manager.
        self._no_manager = ""

    @property
    def errors(self) -> list[str]:
        """The Pulumi run's distinct errors; an error that affects thirty phones appears once."""
        return [
            f"{_join_names([*names])}: {text}" if names else text
            for text, names in self._errors.items()
        ]

    def take(self, event: Event, now: float) -> Message | None:
        if isinstance(event, Diagnostic):
            return self._diagnostic(event)
        if isinstance(event, RunNews):
            self._expect(event.config if self.command == "up" else {})
        elif event.phase is Phase.BEGAN:
            self._begin(event, now)
        else:
            self._end(event, now)
            is_missing = self.is_reading and event.phase is Phase.ENDED and not event.new
            if is_missing and event.kind in _IN_SWARM:
                name = plain(str(event.inputs.get("name", event.name)))
                return Message(text=f"The {_IN_SWARM[event.kind]} {name} is missing in the swarm")
        return None

    def lines(self, now: float) -> list[DisplayLine]:
        rows = sorted(self._rows.values(), key=lambda row: (row.part, _natural_key(row.name)))
        return [
            self._line(row, now)
            for row in rows
            if row.part is not RowKind.LAB or row.active or row.failed or row.name == "swarm"
            # The user's own program may ignore the lab's config file.
            if not (row.is_only_expected and self.ending is Ending.SUCCEEDED)
        ]

    def failed_steps(self) -> list[EngineStep]:
        """Returns the resource operations that have failed; the program's errors do not count."""
        return [step for row in self._rows.values() for step in row.failed]

    def failed_services(self) -> list[str]:
        return [
            str(step.inputs["service"])
            for step in self.failed_steps()
            if step.kind == "Rollout" and isinstance(step.inputs.get("service"), str)
        ]

    def _expect(self, config: Mapping[str, str]) -> None:
        """Adds a progress row, shown as waiting, for each configured phone and Docker stack. Pulumi
        itself reports a Docker stack only after the swarm is ready."""
        for part, key in ((RowKind.PHONE, "cloudlet:phones"), (RowKind.STACK, "cloudlet:stacks")):
            # Pulumi may hide the whole value, if a part of it is secret.
            with suppress(ValueError, AttributeError):
                for name in json.loads(config.get(key, "{}")).keys():  # noqa: SIM118  only a map
                    self._rows[part, name] = _Row(part=part, name=name, is_only_expected=True)

    def _begin(self, step: EngineStep, now: float) -> None:
        if self.command == "up" and self.is_reading != (step.op == "refresh"):
            self.is_reading = step.op == "refresh"
            for row in self._rows.values():
                row.began = None
        if (row := self._row_of(step)) is None or step.is_group:
            return
        if step.kind == "Compatibility" and not (self.is_reading or step.deletes):
            services: Any = step.inputs.get("services")
            # Pulumi wraps a secret in a map, whose keys are not service names.
            if isinstance(services, dict) and "ciphertext" not in services:
                row.services = {*services}  # pyright: ignore[reportUnknownArgumentType]
        if step.kind in ("Service", "Rollout"):
            row.copying = ""
        if step.op != "same":
            row.active[step.urn] = step
            row.began = now if row.began is None else row.began

    def _end(self, step: EngineStep, now: float) -> None:
        if (row := self._owners.get(step.urn)) is None:
            return
        if step.is_group:
            is_own = step.type in (PHONE, SWARM, STACK)
            row.is_removed = row.is_removed or (is_own and step.deletes)
            return
        began = row.active.pop(step.urn, None)
        row.status.pop(step.urn, None)
        if began:
            row.ended = now
        if step.phase is Phase.FAILED:
            row.failed.append(began or step)
            return
        # A finished refresh has its result as the operation, except in `up --refresh`.
        row.is_changed = row.is_changed or step.op not in ("same", "refresh", "read")
        if not (self.is_reading or step.deletes):
            row.is_member = row.is_member or step.kind == "Membership"
            if step.kind == "Rollout":
                row.running.add(short_name(step, row.name))
                row.is_stopped |= OWNER_STOPPED_LABEL in section(step.inputs, "spec", "Labels")
                if step.op != "same":
                    row.deployed.add(short_name(step, row.name))

    def _row_of(self, step: EngineStep) -> _Row | None:
        if step.type == "pulumi:pulumi:Stack":
            return None
        if step.urn not in self._owners:
            part, name = self._locate_row(step)
            row = self._rows.setdefault((part, name), _Row(part=part, name=name))
            self._owners[step.urn] = row
            row.is_only_expected = False
        return self._owners[step.urn]

    def _locate_row(self, step: EngineStep) -> tuple[RowKind, str]:
        """Returns the kind and name of the progress row for a Pulumi step. The parent resource's
        type comes from its URN, because in a deletion the parent's own step arrives later."""
        parts = {PHONE: RowKind.PHONE, STACK: RowKind.STACK}
        if step.type in parts:
            return parts[step.type], step.name
        for kind, part in parts.items():
            if f"{kind}::" in step.parent:
                return part, name_of(step.parent)
        if step.kind == "Membership":
            return RowKind.PHONE, step.name.removeprefix(f"{name_of(step.parent)}-")
        if step.kind == "Copies":
            return RowKind.PHONE, step.name.removesuffix("-copies")
        if step.kind == "SentImages":
            return RowKind.LAB, "images"
        if owner := self._owners.get(step.parent):
            return owner.part, owner.name
        return RowKind.LAB, "swarm" if SWARM in step.urn else "lab"

    def _diagnostic(self, diagnostic: Diagnostic) -> Message | None:
        text = plain(diagnostic.text).rstrip()
        severity, urn = diagnostic.severity, diagnostic.urn
        if not text or severity == "debug":
            return None
        if diagnostic.is_ephemeral:
            self._status(urn, text.splitlines()[-1])
            return None
        is_warning = severity == "warning" or text.startswith("warning: ")
        text = _SEVERITY.sub("", text)
        if cause := provider_errors.no_manager(text):
            text = self._no_manager = self._no_manager or cause
        row = self._owners.get(urn)
        about = [row.name] if row and row.part is not RowKind.LAB and row.name not in text else []
        if severity == "error":
            if text != ENGINE_GONE and not _ENGINE_SUMMARY.fullmatch(text):
                self._errors.setdefault(text, {}).update(dict.fromkeys(about))
            return None
        text = ": ".join([*about, text])
        phone, is_unreachable, _ = text.partition(" does not answer")
        if is_unreachable and (row := self._rows.get((RowKind.PHONE, phone))):
            row.is_unreachable = True
        # An indented line continues a message, and may be the same in two of them.
        if text in self._printed and not text.startswith(" "):
            return None
        self._printed.add(text)
        return Message(text=text, severity="warning" if is_warning else "")

    def _status(self, urn: str, text: str) -> None:
        """Shows ``text`` as the status of a running Pulumi step. Messages from cloudlet's dynamic
        providers have no URN, so their step is found by the stack or service name in ``text``."""
        name, _, words = text.partition(": ")
        if words.startswith("copying ") and (stack := self._rows.get((RowKind.STACK, name))):
            stack.copying = words
            return
        steps = [(row, step) for row in self._rows.values() for step in row.active.values()]
        for row, step in steps:
            if step.urn == urn:
                row.status[urn] = text
                return
            separator = {"Rollout": "_", "BuiltImage": ": "}.get(step.kind)
            start = f"{row.name}{separator}{short_name(step, row.name)}: "
            if separator and text.startswith(start):
                row.status[step.urn] = text.removeprefix(start)
                return
        kind = "Standby" if (RowKind.STACK, text.partition(": ")[0]) in self._rows else "SentImages"
        for row, step in steps:
            if step.kind == kind and not urn:
                row.status[step.urn] = text

    def _line(self, row: _Row, now: float) -> DisplayLine:
        state, text = self._describe(row)
        seconds = None
        if row.began is not None:
            end = now if state is RowState.WORKING else max(row.ended, row.began)
            seconds = end - row.began
        return DisplayLine(part=row.part, name=row.name, state=state, text=text, seconds=seconds)

    def _describe(self, row: _Row) -> tuple[RowState, str]:
        """Returns a progress row's state and text."""
        if row.failed:
            return self._describe_failed(row)
        is_running = self.ending is None
        if is_running and row.copying:
            return RowState.WORKING, row.copying
        if is_running and row.active:
            return RowState.WORKING, self._describe_work(row)
        if row.active:
            return self._describe_unfinished(row)
        result = self._result(row)
        if not result:
            return self._describe_unfinished(row)
        if row.is_unreachable or result == _DIFFERS:
            return RowState.NOTICE, result
        return RowState.DONE, result

    def _describe_failed(self, row: _Row) -> tuple[RowState, str]:
        if self.is_reading:
            # An `up` may follow, and repair what could not be read.
            state = RowState.FAILED if self.ending is Ending.FAILED else RowState.NOTICE
            return state, "could not be read"
        if self.ending is Ending.INTERRUPTED:
            # Pulumi reports a cancelled step as failed.
            return self._describe_unfinished(row)
        if self.ending is Ending.OUTDATED:
            return self._describe_unfinished(row)
        return RowState.FAILED, f"failed: {_describe_steps(row, row.failed) or 'see below'}"

    def _describe_work(self, row: _Row) -> str:
        if steps := _describe_steps(row, [*row.active.values()]):
            return steps
        return "removing" if self.command == "destroy" else "working"

    def _describe_unfinished(self, row: _Row) -> tuple[RowState, str]:
        if self.ending is None:
            return RowState.WAITING, f"waiting{_count(row)}"
        if self.ending is Ending.QUESTION:
            return RowState.NOTICE, "waits for your answer"
        return RowState.WAITING, f"not finished{_count(row)}"

    def _result(self, row: _Row) -> str:
        """Returns a progress row's outcome, such as ``ready``, or "" if the row is unfinished."""
        if row.is_only_expected:
            return ""
        if row.is_unreachable:
            return "does not answer"
        if self.is_reading:
            if self.ending is Ending.INTERRUPTED:
                return ""
            return "read" if self.command == "up" else _DIFFERS if row.is_changed else "unchanged"
        if row.is_removed:
            return "removed"
        if self.command == "destroy":
            return "removed" if self.ending is Ending.SUCCEEDED else ""
        if not (self.ending is Ending.SUCCEEDED or self._is_complete(row)):
            return ""
        if not row.is_changed:
            return "unchanged"
        if row.is_stopped:
            return "stopped"
        if row.part is RowKind.STACK:
            count, total = len(row.deployed), len(row.running)
            part = "" if count == total else f"{count} of "
            return f"{part}{total} service{'s' * (total != 1)} deployed" if count else "updated"
        return "ready"

    def _is_complete(self, row: _Row) -> bool:
        if row.part is RowKind.STACK:
            return row.services is not None and row.services <= row.running
        if row.part is RowKind.PHONE:
            return row.is_member
        phones = [
            other
            for other in self._rows.values()
            if other.part is RowKind.PHONE and not other.is_removed
        ]
        return bool(phones) and all(phone.is_member for phone in phones)


def _describe_steps(row: _Row, steps: list[EngineStep]) -> str:
    worded = [(words, step) for step in steps if (words := describe(step, row.name))]
    if not worded:
        return ""
    words = worded[0][0]
    same = [step for other, step in worded if other == words]
    names = [*dict.fromkeys(short_name(step, row.name) for step in same)]
    text = words.format(_join_names(names))
    status = next((row.status[step.urn] for step in same if step.urn in row.status), "")
    if status and len(names) == 1:
        text = f"{text}: {status}" if "{}" in words or row.part is not RowKind.LAB else status
    return text if row.failed else f"{text}{_count(row)}"


def _join_names(names: list[str]) -> str:
    more = len(names) - _MAX_NAMES
    return ", ".join(names[:_MAX_NAMES]) + (f" and {more} more" if more > 0 else "")


def _count(row: _Row) -> str:
    if not row.services or not row.running:
        return ""
    return f" ({len(row.running)} of {len(row.services)} done)"


def _natural_key(name: str) -> list[tuple[str, int]]:
    return [(text, int(digits or 0)) for text, digits in re.findall(r"([^0-9]*)([0-9]{0,9})", name)]
