"""Prints lines while something takes long."""

import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Final

_EVERY_SECONDS: Final = 5.0


@dataclass(kw_only=True)
class ProgressCounter:
    """The progress of some work. Any thread may update it."""

    what: str
    unit: str = ""
    done: int = 0
    total: int = 0
    started: float = field(default_factory=time.monotonic)

    def line(self) -> str:
        """A line such as ``building pulumi: 412 of 1630 packages, 1:35``."""
        seconds = int(time.monotonic() - self.started)
        elapsed = f"{seconds // 60}:{seconds % 60:02}"
        if not self.unit:
            return f"{self.what}: {elapsed}"
        of = f" of {self.total}" if self.total else ""
        return f"{self.what}: {self.done}{of} {self.unit}, {elapsed}"


def print_stderr(text: str) -> None:
    """Prints a line for the user, on standard error, because a program may read standard output."""
    print(text, file=sys.stderr, flush=True)


@contextmanager
def reporting(progress: ProgressCounter) -> Iterator[ProgressCounter]:
    """Prints `progress` every few seconds during the block."""
    ended = threading.Event()

    def echo() -> None:
        while not ended.wait(_EVERY_SECONDS):
            print_stderr(f"  {progress.line()}")

    thread = threading.Thread(target=echo, daemon=True)
    thread.start()
    try:
        yield progress
    finally:
        ended.set()
        thread.join()
