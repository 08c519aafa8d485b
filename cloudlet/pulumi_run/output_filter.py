"""Filters Pulumi's redirected output: removes duplicates and lines about unchanged resources.

On a terminal, Pulumi overwrites its status rows. In a file, they all remain: a refresh writes two
for each unchanged resource, or two hundred for four phones. Pulumi also prints each message twice,
in a status row and under *Diagnostics*. It has no option to omit those rows or the duplicates.

Warnings, errors, and the messages of a preview or refresh are printed only under *Diagnostics*.
During `up` and `destroy`, other messages report progress, so they are printed immediately, and not
repeated. If the docker provider reaches no manager, only the cause is printed, and only once.
"""

import os
import re
import sys
from pathlib import Path
from typing import Final

from components.history.origin import FOLLOWING

from . import provider_errors
from .events import ENGINE_GONE
from .process import WITH_EVENTS
from .watcher import Watcher

_TYPE: Final = rb"[^ :]+:[^ :]+:[^ ]+"
# In an `up --refresh`, each read ends as "refresh", whatever it has found.
# Pulumi ends an empty row with one or two spaces. If a row has a message, it comes after them.
_UNCHANGED_ROW: Final = re.compile(
    rb" ~  %(type)s \S+ refresh(?:ing)? \([0-9.]+s\) *\n|    %(type)s \S+ *(running *)?\n"
    % {b"type": _TYPE}
)
# Pulumi writes the resource and its status before the first line of a message.
_ROW: Final = rb"(?P<row>[ +~=<>-]{4}%(type)s \S+(?: +(?:%(status)s|\([0-9.]+s\)|\[[^]]*\]))*+);? +"
_STATUS: Final = (
    rb"\*\*[^*]+\*\*|running|(?:creat|updat|delet|replac|refresh|read|import|discard)[a-z]*"
    rb"|(?:for )?replacement|original"
)
_WITH_MESSAGE: Final = re.compile(
    (
        _ROW
        + rb"(?P<message>(?P<level>warning: |error: )?(?!\d+ (?:message|warning|error)s?\b)\S.*)\n"
    )
    % {b"type": _TYPE, b"status": _STATUS}
)
_ANY_ROW: Final = re.compile(rb"[ +~=<>-]{4}%(type)s " % {b"type": _TYPE})
_RESOURCE: Final = re.compile(rb"  %(type)s \(.+\):\n" % {b"type": _TYPE})
# A line that begins a further message or cause, except the headline above a provider's error.
_NEXT_MESSAGE: Final = re.compile(
    rb"    (?!error: \w+ urn:.*: 1 error occurred:$)(?:error: |warning: |\t\* )"
)
# Pulumi ends a `destroy` with the advice to run `pulumi stack rm`, which deletes the lab's file.
_REMOVAL_ADVICE: Final = (
    b"The resources in the stack have been deleted, but the history",
    b"If you want to remove the stack completely",
)


class OutputFilter(Watcher):
    """Prints the stdout of Pulumi's ``command`` without redundant lines. It leaves a terminal to
    Pulumi."""

    def __init__(self, command: str) -> None:
        self.takes_stdout = command in WITH_EVENTS and not sys.stdout.isatty()
        self._at_once = command in ("up", "update", "destroy")
        # A follower's log is kept for months, and `history` has what each run has changed.
        self._shows_steps = not os.environ.get(FOLLOWING)
        self._printed: set[bytes] = set()
        self._rows: set[bytes] = set()
        # Messages that Pulumi will repeat under Diagnostics. After an interruption, it does not.
        self._held: dict[bytes, None] = {}
        # The headline and the resource's line above the next messages. They are printed only if one
        # of those messages is printed.
        self._above: dict[str, bytes] = {}
        self._in_diagnostics = False
        self._has_said_no_manager = False
        # Whether the last lines were such an error, which goes on with lines of ssh.
        self._in_no_manager = False

    def stdout(self, line: bytes) -> None:
        if line.startswith(_REMOVAL_ADVICE) or line.rstrip().endswith(ENGINE_GONE.encode()):
            return
        if row := _WITH_MESSAGE.fullmatch(line):
            self._row(row)
        elif not self._diagnostic(line) and self._is_news(line):
            self._rows.add(line.strip())
            _write(line)

    def close(self) -> None:
        for message in self._held:
            _write(message + b"\n")

    def _is_news(self, line: bytes) -> bool:
        if _UNCHANGED_ROW.fullmatch(line):
            return False
        # Pulumi puts stars around a failure.
        return self._shows_steps or b"**" in line or not _ANY_ROW.match(line)

    def _row(self, row: re.Match[bytes]) -> None:
        message = row["message"].strip()
        if self._at_once and not row["level"] and message not in self._printed:
            self._printed.add(message)
            _write(row[0])
            return
        if message not in self._printed:
            self._held[message] = None
        rest = row["row"] + b"\n"
        if self._is_news(rest) and rest.strip() not in self._rows:
            self._rows.add(rest.strip())
            _write(rest)

    def _diagnostic(self, line: bytes) -> bool:
        """Returns whether the line is in Pulumi's *Diagnostics* section, and prints it if new."""
        if line == b"Diagnostics:\n":
            self._above = {"headline": line}
            self._in_diagnostics = True
        elif not self._in_diagnostics:
            return False
        elif _RESOURCE.fullmatch(line):
            self._above["resource"] = line
            self._in_no_manager = False
        elif line == b"\n":
            # An empty line ends a resource's messages. Leave it out if none of them was printed.
            if "resource" not in self._above:
                _write(line)
        elif line.startswith(b"    "):
            if (shown := self._shortened(line)) and line.strip() not in self._printed:
                _write(b"".join(self._above.values()) + shown)
                self._above = {}
            self._held.pop(line.strip(), None)
        else:
            self._in_diagnostics = False
            return False
        return True

    def _shortened(self, line: bytes) -> bytes:
        """Returns a line of a message as it is to be printed; empty to leave it out."""
        if cause := provider_errors.no_manager(line.decode(errors="replace")):
            is_first = not self._has_said_no_manager
            self._has_said_no_manager = self._in_no_manager = True
            return f"    error: {cause}\n".encode() if is_first else b""
        self._in_no_manager = self._in_no_manager and not _NEXT_MESSAGE.match(line)
        return b"" if self._in_no_manager else line


def _write(line: bytes) -> None:
    try:
        sys.stdout.buffer.write(line)
        sys.stdout.buffer.flush()
    except BrokenPipeError:
        # Ctrl-C also ends the `tee` of `up | tee log`. If nobody read Pulumi's output any more,
        # it would die in the middle of its steps, and leave its lock and its plugins.
        with Path(os.devnull).open("wb") as nowhere:
            for stream in (sys.stderr, sys.stdout):
                if os.path.sameopenfile(stream.fileno(), sys.stdout.fileno()):
                    os.dup2(nowhere.fileno(), stream.fileno())
