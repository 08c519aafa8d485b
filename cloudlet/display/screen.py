"""Draws the progress rows of a :class:`board.Board` on a terminal, with messages above them."""

import time
from collections.abc import Sequence
from typing import Final

from rich.cells import cell_len
from rich.console import Console
from rich.live import Live
from rich.spinner import Spinner
from rich.text import Text

from cloudlet.pulumi_run.events import Event
from cloudlet.terminal.printing import (
    DONE_MARK,
    FAILED_MARK,
    NAME_WIDTH,
    clock,
    plain,
    row_width,
    wrapped,
)

from .board import Board
from .folding import fit
from .lines import DisplayLine, Ending, Message, RowState

_FRAME_SECONDS: Final = 0.125
# For each state: its symbol, the symbol in ASCII, and its style.
_MARKS: Final = {
    RowState.WAITING: ("·", ".", "dim"),
    RowState.DONE: DONE_MARK,
    RowState.NOTICE: ("!", "!", "yellow"),
    RowState.FAILED: FAILED_MARK,
}
_ENDINGS: Final = {
    Ending.SUCCEEDED: ("done", "green"),
    Ending.FAILED: ("failed", "red"),
    Ending.INTERRUPTED: ("interrupted", "yellow"),
    Ending.QUESTION: ("has a question", "yellow"),
    Ending.INCOMPLETE: ("could not read everything", "yellow"),
    Ending.OUTDATED: ("needs a second pass", "yellow"),
}
# The title, the line with the cursor, and two lines for the last message.
_OTHER_LINES: Final = 4
_TIME_WIDTH: Final = 6
_STOPPING: Final = "stopping after the present steps; Ctrl-C again stops at once"


class Screen:
    """The terminal display of one Pulumi run, with a ``title`` such as ``up dev``."""

    def __init__(self, board: Board, title: str, console: Console) -> None:
        self.board = board
        self._title, self._console = title, console
        self._is_ascii = console.options.ascii_only
        self._spinner = Spinner("line" if self._is_ascii else "dots", style="cyan")
        self._began = time.monotonic()
        self._drawn = 0.0
        self._is_stopping = False
        self._messages: list[Text] = []
        self._live = Live(console=console, auto_refresh=False, transient=True)

    def start(self) -> None:
        self._live.start()
        # Otherwise the shell would have no cursor after Ctrl-Z, or after a kill.
        self._console.show_cursor(True)

    def event(self, event: Event) -> None:
        if message := self.board.take(event, time.monotonic()):
            self._messages.append(_styled(message, self._console.width))

    def output(self, line: str) -> None:
        self._messages.append(Text(wrapped(plain(line), self._console.width)))

    def interrupted(self) -> None:
        self._is_stopping = True

    def draw(self) -> None:
        """Redraws the progress rows. The frame rate is limited, so frequent calls are harmless."""
        if time.monotonic() - self._drawn >= _FRAME_SECONDS:
            self._drawn = time.monotonic()
            self._print_messages()
            # The cursor rests on an empty line, where the terminal's own ^C cannot cause a wrap.
            self._live.update(Text("\n").join([*self._frame(), Text()]), refresh=True)

    def close(self) -> None:
        self._live.update(Text())
        self._live.stop()
        self._print_messages()

    def finish(self, ending: Ending, causes: Sequence[Message]) -> None:
        self._print_messages()
        self.board.ending = ending
        for line in self._frame():
            self._console.print(line, soft_wrap=True)
        for cause in causes:
            self._console.print()
            self._console.print(_styled(cause, self._console.width), soft_wrap=True)

    def _print_messages(self) -> None:
        if self._messages:
            # Rich would also break a command, which then could not be copied.
            self._console.print(Text("\n").join(self._messages), soft_wrap=True)
            self._messages = []

    def _frame(self) -> list[Text]:
        now = time.monotonic()
        columns, rows = self._console.size
        width = row_width(columns)
        lines = fit(self.board.lines(now), rows - _OTHER_LINES)
        names = min(max([NAME_WIDTH, *(cell_len(plain(line.name)) for line in lines)]), width // 3)
        title = Text.assemble((plain(self._title), "bold"))
        if self.board.ending:
            title.append(": ").append(*_ENDINGS[self.board.ending])
        elif self._is_stopping:
            title.append(": ").append(_STOPPING, "yellow")
        return [
            self._timed(title, now - self._began, width),
            *(self._row(line, names, width, now) for line in lines),
        ]

    def _row(self, line: DisplayLine, names: int, width: int, now: float) -> Text:
        if line.state is RowState.WORKING:
            mark = self._spinner.render(now)
            assert isinstance(mark, Text)
        else:
            symbol, letter, style = _MARKS[line.state]
            mark = Text(letter if self._is_ascii else symbol, style)
        name = self._cut(Text(plain(line.name)), names)
        text = Text(plain(line.text), "dim" if line.state is RowState.WAITING else "")
        return self._timed(Text.assemble(" ", mark, " ", name, "  ", text), line.seconds, width)

    def _timed(self, text: Text, seconds: float | None, width: int) -> Text:
        text = self._cut(text, max(width - _TIME_WIDTH, 1))
        text.append(("" if seconds is None else clock(seconds)).rjust(_TIME_WIDTH), "dim")
        text.rstrip()
        return text

    def _cut(self, text: Text, width: int) -> Text:
        text.truncate(width, overflow="crop" if self._is_ascii else "ellipsis", pad=True)
        return text


def _styled(message: Message, width: int) -> Text:
    if not message.severity:
        return Text(wrapped(message.text, width))
    style = "bold red" if message.severity == "error" else "yellow"
    text = Text(wrapped(f"{message.severity}: {message.text}", width))
    text.stylize(style, 0, len(message.severity) + 1)
    return text
