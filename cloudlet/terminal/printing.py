"""Detects an interactive terminal, and makes text safe and readable on one.

Rich loads slowly, so only :func:`console` imports it.
"""

import os
import re
import sys
import threading
from typing import TYPE_CHECKING, Final, TextIO

lazy from rich.console import Console

from components.base.redaction import SECRET, is_distinctive, replace_words
from components.run import shared

if TYPE_CHECKING:
    from collections.abc import Iterable

# The marks of progress rows: a symbol, the symbol in ASCII, and its style.
DONE_MARK: Final = ("✔", "+", "green")
FAILED_MARK: Final = ("✘", "x", "bold red")
# The least width of a row's name, so that the simulator's rows line up with Pulumi's.
NAME_WIDTH: Final = 9
# Held to print a message or to draw progress bars. Rich counts the rows to erase before it writes,
# and that count is wrong if a different thread draws in between.
OUTPUT_LOCK: Final = threading.RLock()

_ESCAPES: Final = re.compile(r"\x1b\[[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b\n]*(?:\x07|\x1b\\)")
# Includes Unicode's bidirectional control characters.
_CONTROLS: Final = re.compile(r"[\x00-\x09\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]")
# A command in backticks counts as one word.
_WORD: Final = re.compile(r" *(?:`[^`]*`|[^ ])+")
_INDENT: Final = re.compile(r" *(?:- )?")


def is_live(stream: TextIO) -> bool:
    """Returns whether `stream` can redraw lines in place. False in CI, where output is a log."""
    is_ci = os.environ.get("CI", "").lower() not in ("", "0", "false")
    return stream.isatty() and os.environ.get("TERM") not in ("dumb", "unknown") and not is_ci


def console(stream: TextIO) -> Console:
    """Returns a Rich console that interprets no markup, and respects NO_COLOR."""
    return Console(file=stream, markup=False, emoji=False, highlight=False)


def plain(text: str) -> str:
    """Returns the text without escape sequences and control characters, except for newlines."""
    return _CONTROLS.sub("", _ESCAPES.sub("", text).expandtabs(4))


def wrapped(text: str, width: int) -> str:
    """Breaks long lines between words, and keeps their indentation.

    Unlike with ``textwrap``, a command in backticks stays on one line, so that it can be copied.
    So do the indented lines after a colon, which quote a log or a file.
    """
    lines: list[str] = []
    is_quoting = False
    for line in text.split("\n"):
        if is_quoting and line.startswith(" "):
            lines.append(line)
            continue
        is_quoting = line.endswith(":")
        indent = " " * len(_INDENT.findall(line)[0])
        lines.append("")
        for word in _WORD.findall(line):
            if len(lines[-1]) > len(indent) and len(lines[-1] + word) > width:
                lines.append(indent + word.lstrip())
            else:
                lines[-1] += word
    return "\n".join(lines)


class _Masks(dict[str, str]):
    """What :func:`say` prints in the place of each hidden text."""


def hide(secrets: Iterable[str]) -> None:
    """Keeps these texts out of all later messages of this command."""
    with OUTPUT_LOCK:
        shared(_Masks).update(dict.fromkeys(filter(is_distinctive, secrets), SECRET))


def say(message: object, file: TextIO | None = None) -> None:
    """Prints a message for people, wrapped if it goes to a terminal. Use ``print`` for data."""
    with OUTPUT_LOCK:
        stream, text = file or sys.stdout, replace_words(str(message), shared(_Masks))
        if not stream:
            # Standard output is closed, or redirected to None.
            return
        try:
            columns = os.get_terminal_size(stream.fileno()).columns
        except OSError, ValueError:
            columns = 0
        # One write, because other threads may use `print`.
        stream.write(f"{wrapped(text, columns) if columns else text}\n")
        stream.flush()


def row_width(columns: int) -> int:
    """Returns a progress row's width. A terminal may wrap a line that reaches its last column."""
    return min(columns, 100) - 1


def clock(seconds: float) -> str:
    """Formats a duration as minutes and seconds, such as ``1:35``."""
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"
