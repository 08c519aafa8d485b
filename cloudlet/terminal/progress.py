"""Reports the progress of long work: as a bar on a terminal, otherwise as a periodic line."""

import json
import os
import sys
import threading
import time
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from dataclasses import asdict, dataclass, field
from typing import Final

from components.base.sizes import format_size

from . import printing
lazy from .bars import BARS

# Set for a child process whose parent draws its bars, with :func:`relay`.
RELAYED: Final = "CLOUDLET_RELAYED_PROGRESS"
_EVERY_SECONDS: Final = 30.0
_RELAY_SECONDS: Final = 0.25
# ASCII's record separator, which no message has.
_MARK: Final = "\x1e"


@dataclass(kw_only=True)
class ProgressCounter:
    """The progress of some work. Any thread may update it."""

    what: str
    unit: str = ""
    done: int = 0
    total: int = 0
    started: float = field(default_factory=time.monotonic)

    def amount(self) -> str:
        of = f" of {self.total}" if self.total else ""
        return f"{self.done}{of} {self.unit}" if self.unit else ""

    def elapsed(self) -> str:
        return printing.clock(time.monotonic() - self.started)

    def line(self) -> str:
        """Returns a line such as ``building pulumi: 412 of 1630 packages, 1:35``."""
        return f"{self.what}: {', '.join(filter(None, (self.amount(), self.elapsed())))}"


class ByteCounter(ProgressCounter):
    """Counts bytes."""

    def amount(self) -> str:
        return f"{format_size(self.done)} of {format_size(max(self.done, self.total))}"

    def counted(self, pieces: Iterable[bytes]) -> Iterator[bytes]:
        for piece in pieces:
            yield piece
            self.done += len(piece)


def print_stderr(text: str) -> None:
    """Prints a line for the user on stderr, because a program may parse stdout."""
    # The first bar replaces sys.stderr, and the last one restores it.
    with printing.OUTPUT_LOCK:
        printing.say(text, sys.stderr)


def has_bars() -> bool:
    """Returns whether this process draws progress bars."""
    # While Rich draws, it has replaced sys.stderr.
    return printing.is_live(getattr(sys.stderr, "rich_proxied_file", sys.stderr))


@contextmanager
def reporting(
    progress: ProgressCounter, echo: Callable[[str], None] | None = None
) -> Generator[ProgressCounter]:
    """Shows `progress` during the block. Without a terminal, passes a periodic line to `echo`."""
    if RELAYED in os.environ:
        shown = _relayed(progress)
    elif has_bars():
        shown = bar(progress)
    else:
        echo = echo or (lambda line: print_stderr(f"  {line}"))
        shown = _repeating(lambda: echo(progress.line()), _EVERY_SECONDS)
    with shown:
        yield progress


def bar(progress: ProgressCounter) -> AbstractContextManager[object]:
    """Shows `progress` as a bar during the block; without a terminal, prints nothing."""
    if not has_bars():
        return nullcontext()
    return BARS.showing(progress)


def conclude(progress: ProgressCounter, *, has_failed: bool) -> None:
    """Prints a row that stays on the screen, for work that has ended."""
    if not has_bars():
        print_stderr(f"  {progress.line()}{', not finished' if has_failed else ''}")
        return
    BARS.conclude(progress, has_failed=has_failed)


def paused() -> AbstractContextManager[object]:
    """Hides the bars during the block, while a different program prompts the user."""
    if not has_bars():
        return nullcontext()
    return BARS.paused()


def relay(lines: Iterable[str]) -> None:
    """Prints a child process's output, and draws the progress bars that the child reports in that
    output. If both processes drew bars, they would overwrite each other's lines."""
    shown: dict[str, tuple[ProgressCounter, ExitStack]] = {}
    with ExitStack() as all_bars:
        for line in lines:
            if not line.startswith(_MARK):
                print_stderr(line.rstrip("\n"))
                continue
            has_ended, fields = json.loads(line.removeprefix(_MARK))
            now = ProgressCounter(**fields)
            if now.what not in shown:
                shown[now.what] = now, all_bars.enter_context(ExitStack())
                shown[now.what][1].enter_context(bar(now))
            counter, open_bar = shown[now.what]
            counter.done, counter.total = now.done, now.total
            if has_ended:
                open_bar.close()
                del shown[now.what]


@contextmanager
def _relayed(progress: ProgressCounter) -> Generator[None]:
    def send(*, has_ended: bool = False) -> None:
        fields = asdict(progress)
        # Each process may have a monotonic clock of its own.
        del fields["started"]
        print_stderr(_MARK + json.dumps([has_ended, fields]))

    try:
        with _repeating(send, _RELAY_SECONDS):
            yield
    finally:
        send(has_ended=True)


@contextmanager
def _repeating(action: Callable[[], None], seconds: float) -> Generator[None]:
    ended = threading.Event()

    def repeat() -> None:
        while not ended.wait(seconds):
            action()

    thread = threading.Thread(target=repeat, daemon=True)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()
