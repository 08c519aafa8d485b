"""Renders a command's output as a terminal of 80 by 24 does, with its scrollback."""

import os
import pty
import subprocess
import sys
import termios
from contextlib import suppress

import pyte

COLUMNS, ROWS = 80, 24
_AS_SESSION = "import os, sys; os.login_tty(0); os.execvp(sys.argv[1], sys.argv[1:])"


def rendered(output: bytes) -> list[str]:
    """The lines that a person finds afterwards, when scrolling from the top."""
    screen = pyte.HistoryScreen(COLUMNS, ROWS, history=100_000)
    pyte.ByteStream(screen).feed(output)
    scrollback = ["".join(row[x].data for x in range(COLUMNS)) for row in screen.history.top]
    return "\n".join(line.rstrip() for line in scrollback + screen.display).rstrip().splitlines()


def run_at_terminal(command, **options) -> bytes:
    """Runs a command with a controlling terminal, and returns all that the terminal has got."""
    ours, theirs = pty.openpty()
    termios.tcsetwinsize(theirs, (ROWS, COLUMNS))
    process = subprocess.Popen(
        [sys.executable, "-c", _AS_SESSION, *command], stdin=theirs, **options
    )
    os.close(theirs)
    output = b""
    try:
        # At the end, Linux raises an error, and macOS returns nothing.
        with suppress(OSError):
            while data := os.read(ours, 65536):
                output += data
    finally:
        os.close(ours)
        process.kill()
        process.wait()
    return output
