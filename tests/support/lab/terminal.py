"""Runs a command on a terminal, as a person does."""

import os
import pty
import select
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager

from tests.support.lab.harness import ROOT, SECONDS


class Terminal:
    """What a person sees of a command, and types. ``screen`` is all that it has printed."""

    def __init__(self, side: int) -> None:
        self._side = side
        self._unread = ""
        self.screen = ""

    def until(self, text: str) -> str:
        """The output up to this text."""
        deadline = time.monotonic() + SECONDS
        while text not in self._unread:
            assert self._read(deadline), f"it ended without {text!r}:\n{self.screen}"
        seen, _, self._unread = self._unread.partition(text)
        return seen

    def until_true(self, condition: Callable[[], object], seconds: float) -> None:
        """Keeps reading meanwhile, because a full terminal blocks the command."""
        deadline = time.monotonic() + seconds
        while not condition():
            assert time.monotonic() < deadline, self.screen
            while select.select([self._side], [], [], 0)[0]:
                assert self._read(deadline), self.screen
            time.sleep(0.2)

    def until_the_end(self) -> None:
        deadline = time.monotonic() + SECONDS
        while self._read(deadline):
            pass

    def type(self, line: str) -> None:
        os.write(self._side, f"{line}\n".encode())

    def answer(self, question: str, line: str) -> None:
        self.until(question)
        self.type(line)

    def _read(self, deadline: float) -> bool:
        ready = select.select([self._side], [], [], max(deadline - time.monotonic(), 0))[0]
        assert ready, self.screen
        try:
            text = os.read(self._side, 65536).decode(errors="replace")
        except OSError:
            return False
        self._unread += text
        self.screen += text
        # At the end, Linux raises an error, and macOS returns nothing.
        return bool(text)


@contextmanager
def running(
    command: Sequence[str], environment: Mapping[str, str], *, status: int = 0
) -> Iterator[Terminal]:
    """After the block, the command must end with ``status``."""
    ours, theirs = pty.openpty()
    process = subprocess.Popen(
        # A password is read from the controlling terminal, which must not be the test's own.
        ["setsid", "--ctty", "--wait", *command],
        cwd=ROOT,
        env={**environment, "COLUMNS": "100", "LINES": "40"},
        stdin=theirs,
        stdout=theirs,
        stderr=theirs,
    )
    os.close(theirs)
    terminal = Terminal(ours)
    try:
        yield terminal
        terminal.until_the_end()
        assert process.wait(SECONDS) == status, terminal.screen
    finally:
        process.kill()
        process.wait()
        os.close(ours)
