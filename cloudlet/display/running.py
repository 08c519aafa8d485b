"""Runs Pulumi's `up`, `refresh` or `destroy` with live or plain output, and prints the result."""

import re
import sys
import tempfile
import time
from collections.abc import Generator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from functools import cached_property
from pathlib import Path
from typing import Final

from cloudlet.pulumi_run import process
from cloudlet.pulumi_run.events import Event
from cloudlet.pulumi_run.launch import Launch
from cloudlet.pulumi_run.output_filter import OutputFilter
from cloudlet.pulumi_run.process import INTERRUPTED, SIGNALLED
from cloudlet.pulumi_run.watcher import Watcher
from cloudlet.terminal import printing
from components.project import run_limit
from components.project.hints import hint, option_hint
from components.project.run_options import RunOptions
from components.run import shared

from .board import Board
from .fallback import Fallback
from .lines import Ending, Message
lazy from .screen import Screen

_COMMAND_NAMES: Final = {"destroy": "down"}
# A line of the program's error, which the question itself replaces (storage/gates.py).
_ANNOUNCEMENT: Final = "The question follows below."
# Docker's error for an object that only Pulumi's state still has. The docker provider even fails to
# delete such an object.
_MISSING_OBJECT: Final = re.compile(r"\b(service|secret|config) \S+ not found")
_MISSING_KINDS: Final = ("Service", "Secret", "ServiceConfig")


@dataclass(kw_only=True)
class PulumiRun:
    """How one run of Pulumi is shown. The flag ``up_follows`` says that an `up` follows the
    refresh, so a failed refresh is not an error. With ``may_repeat``, neither is the failed
    deletion of an object that is already gone."""

    stack: str
    verbose: bool = False
    up_follows: bool = False
    may_repeat: bool = False
    options: RunOptions = field(default_factory=RunOptions)
    # The options of a limited `up` that keep Pulumi from the other resources.
    exclusions: Sequence[str] = ()
    # After the run: whether a step of a refresh has failed.
    read_failed: bool = field(default=False, init=False)
    # After a run that may be repeated: the URNs of those objects, if no other step has failed.
    already_deleted: Sequence[str] = field(default=(), init=False)

    @property
    def is_live(self) -> bool:
        """Whether cloudlet's live progress display replaces Pulumi's own output."""
        return not self.verbose and printing.is_live(sys.stdout)

    def question(self) -> str:
        """Returns the confirmation prompt that the Pulumi program wrote, if any."""
        file = self.options.question_file
        return Path(file).read_text("utf-8") if file else ""

    def run(self, arguments: Sequence[str]) -> int:
        """Runs Pulumi with these arguments, and returns its exit code."""
        board = Board(arguments[0])
        typed = _COMMAND_NAMES.get(board.command, board.command)
        title = f"{'refresh up' if '--refresh' in arguments else typed} {self.stack}"
        apps = ",".join(run_limit.parse(self.options.limit).stacks)
        watcher = _Live(board, title, apps) if self.is_live else _Plain(board)
        with _renewing_once(replace(self.options, is_live=self.is_live)) as options:
            status = process.run(Launch(arguments), watcher, options)
        status = INTERRUPTED if watcher.is_interrupted else status
        self.read_failed = any(step.op == "refresh" for step in board.failed_steps())
        self.already_deleted = _already_deleted(board) if self.may_repeat else ()
        watcher.finish(self._ending(status, board), self.stack)
        return status

    def _ending(self, status: int, board: Board) -> Ending:
        if not status:
            return Ending.SUCCEEDED
        if status >= SIGNALLED:
            return Ending.INTERRUPTED
        if self.up_follows and (self.read_failed or board.command == "refresh"):
            return Ending.INCOMPLETE
        if self.already_deleted:
            return Ending.OUTDATED
        return Ending.QUESTION if self.question() and not board.failed_steps() else Ending.FAILED


class _RenewedServices(list[str]):
    """The services whose volumes this command has renewed."""


@contextmanager
def _renewing_once(options: RunOptions) -> Generator[RunOptions]:
    """Yields the options for one run. A command may run Pulumi again, as after a question, and
    ``--renew`` then applies only to the services that are left."""
    renewed = shared(_RenewedServices)
    with tempfile.NamedTemporaryFile("r", encoding="utf-8") as log:
        yield replace(options, renewed=" ".join(renewed), renewal_log=log.name)
        renewed.extend(log.read().split())


class _Plain(OutputFilter):
    """Shows Pulumi's own output, and adds advice if an object was removed by hand."""

    def __init__(self, board: Board) -> None:
        super().__init__(board.command)
        self._board = board

    def event(self, event: Event | None) -> None:
        if event:
            self._board.take(event, time.monotonic())

    def finish(self, ending: Ending, stack: str) -> None:
        if ending is Ending.FAILED and (kind := _missing_object(self._board)):
            print(_refresh_advice(f"the {kind}", stack), file=sys.stderr)


class _Live(Watcher):
    """Shows progress rows. Pulumi must still exit cleanly if the terminal was closed."""

    takes_stdout = takes_stderr = True

    def __init__(self, board: Board, title: str, apps: str = "") -> None:
        self._apps = apps
        self._board, self._title, self._fallback = board, title, Fallback()

    @cached_property
    def _screen(self) -> Screen:
        screen = Screen(self._board, self._title, printing.console(sys.stdout))
        screen.start()
        return screen

    def stdout(self, line: bytes) -> None:
        self._fallback.output(line.decode(errors="replace").removesuffix("\n"))

    def stderr(self, line: bytes) -> None:
        self._screen.output(line.decode(errors="replace").removesuffix("\n"))

    def event(self, event: Event | None) -> None:
        self._fallback.event(event)
        if event:
            self._screen.event(event)

    def tick(self) -> None:
        for line in self._fallback.due(time.monotonic()):
            self._screen.output(line)
        if self.is_interrupted:
            self._screen.interrupted()
        with suppress(OSError):
            self._screen.draw()

    def close(self) -> None:
        with suppress(OSError):
            self._screen.close()

    def finish(self, ending: Ending, stack: str) -> None:
        if ending is not Ending.INTERRUPTED:
            for line in self._fallback.rest():
                self._screen.output(line)
        with suppress(OSError):
            self._screen.finish(ending, closing_messages(self._board, ending, stack, self._apps))


def closing_messages(board: Board, ending: Ending, stack: str, apps: str = "") -> list[Message]:
    """Returns the messages to print after a Pulumi run: each distinct error, and the next steps.
    ``apps`` are the stacks to which the run was limited."""
    commands = {
        "up": hint("up", app=apps, stack=stack),
        "refresh": hint("refresh", stack=stack),
        "destroy": hint("down", stack=stack),
    }
    again = f"`{commands[board.command]}`"
    match ending:
        case Ending.SUCCEEDED | Ending.OUTDATED:
            return []
        case Ending.INTERRUPTED:
            # The errors only say that steps were cancelled. `down` has its own advice.
            return [Message(text=f"Run {again} to continue.")] if board.command == "up" else []
        case Ending.INCOMPLETE:
            return [Message(text=error, severity="warning") for error in board.errors]
        case Ending.QUESTION:
            texts = (error.replace(f"\n{_ANNOUNCEMENT}", "") for error in board.errors)
            return [Message(text=text) for text in texts]
        case Ending.FAILED:
            steps = [
                f"`{hint('logs', service=service, stack=stack)}` shows its whole log."
                for service in board.failed_services()[:1]
            ]
            if _missing_object(board):
                steps.append(_refresh_advice("it", stack))
            else:
                steps.append(f"Fix the cause, and run {again} again.")
            steps.append(f"{option_hint('verbose')} shows each of Pulumi's steps.")
            causes = [Message(text=error, severity="error") for error in board.errors]
            return [*causes, Message(text="\n".join(steps))]


def _missing_object(board: Board) -> str:
    match = _MISSING_OBJECT.search("\n".join(board.errors))
    return match[1] if match and board.command == "up" else ""


def _already_deleted(board: Board) -> list[str]:
    failed = board.failed_steps()
    only_deletions = all(step.deletes and step.kind in _MISSING_KINDS for step in failed)
    return [step.urn for step in failed] if only_deletions and _missing_object(board) else []


def _refresh_advice(what: str, stack: str) -> str:
    return f"If somebody removed {what} by hand, run `{hint('refresh up', stack=stack)}`."
