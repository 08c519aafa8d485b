"""Draws progress counters as bars on stderr. Other output appears above the bars."""

import sys
import threading
import time
from collections.abc import Generator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

from rich.console import Console, Group, RenderableType
from rich.live import Live
from rich.progress_bar import ProgressBar
from rich.spinner import Spinner
from rich.table import Column, Table
from rich.text import Text

from . import printing

if TYPE_CHECKING:
    from .progress import ProgressCounter

_BAR_WIDTH: Final = 20
_FRAME_SECONDS: Final = 1 / 6


class Bars:
    """Holds the progress bars of all threads, because a terminal can have only one live display."""

    def __init__(self) -> None:
        self._counters: tuple[ProgressCounter, ...] = ()
        self._live: Live | None = None

    @contextmanager
    def showing(self, counter: ProgressCounter) -> Generator[None]:
        try:
            with printing.OUTPUT_LOCK:
                self._counters += (counter,)
                self._start()
            yield
        finally:
            with printing.OUTPUT_LOCK:
                self._counters = tuple(other for other in self._counters if other is not counter)
                if not self._counters:
                    self._stop()

    @contextmanager
    def paused(self) -> Generator[None]:
        with printing.OUTPUT_LOCK:
            self._stop()
            try:
                yield
            finally:
                self._start()

    def conclude(self, counter: ProgressCounter, *, has_failed: bool) -> None:
        symbol, letter, style = printing.FAILED_MARK if has_failed else printing.DONE_MARK
        with printing.OUTPUT_LOCK:
            console = self._live.console if self._live else printing.console(sys.stderr)
            mark = Text(letter if console.options.ascii_only else symbol, style)
            console.print(_row(mark, counter, console))

    def _start(self) -> None:
        if self._live or not self._counters:
            return
        console = printing.console(sys.stderr)
        # Rich would break a command in a message, which then could not be copied.
        console.soft_wrap = True
        spinner = Spinner("line" if console.options.ascii_only else "dots", style="cyan")
        self._live = Live(
            console=console,
            get_renderable=lambda: self._rows(spinner, console),
            auto_refresh=False,
            transient=True,
            # Output that is redirected to a file must stay unchanged.
            redirect_stdout=sys.stdout.isatty(),
        )
        self._live.start()
        # Otherwise the shell would have no cursor after Ctrl-Z, or after a kill.
        console.show_cursor(True)
        threading.Thread(target=_redraw_until_stopped, args=(self._live,), daemon=True).start()

    def _stop(self) -> None:
        if live := self._live:
            self._live = None
            live.stop()

    def _rows(self, spinner: Spinner, console: Console) -> RenderableType:
        # The cursor rests on an empty line, where the terminal's own ^C cannot cause a wrap.
        return Group(*(_row(spinner, counter, console) for counter in self._counters), Text())


def _redraw_until_stopped(live: Live) -> None:
    while True:
        time.sleep(_FRAME_SECONDS)
        with printing.OUTPUT_LOCK:
            if not live.is_started:
                return
            live.refresh()


def _row(mark: RenderableType, counter: ProgressCounter, console: Console) -> Table:
    row = Table.grid(
        Column(width=2, justify="right"), Column(ratio=1), padding=(0, 1, 0, 0), expand=True
    )
    row.width = printing.row_width(console.width)
    overflow = "crop" if console.options.ascii_only else "ellipsis"
    bar = ProgressBar(total=counter.total, completed=counter.done, width=_BAR_WIDTH)
    row.add_row(
        mark,
        Text(printing.plain(counter.what), no_wrap=True, overflow=overflow),
        bar if counter.total else "",
        Text.assemble(counter.amount(), " ", (counter.elapsed(), "dim"), no_wrap=True),
    )
    return row


BARS: Final = Bars()
