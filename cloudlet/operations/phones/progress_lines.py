"""Shows one status line for each of several operations that run concurrently."""

import shutil
import sys
from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager

lazy from rich.live import Live
lazy from rich.text import Text

from cloudlet.terminal import printing


@contextmanager
def progress_lines(
    count: int, echo: Callable[[str], None]
) -> Generator[Callable[[Sequence[str]], None]]:
    """Yields a function that displays the status lines of ``count`` jobs, in a fixed order.

    On a terminal, the lines are updated in place. Elsewhere, each change prints a new line.
    """
    shown: list[str] = []

    def echo_changes(lines: Sequence[str]) -> None:
        for line in lines:
            if line not in shown:
                echo(line)
        shown[:] = lines

    # The cursor cannot go back to a line that has left the window.
    if not printing.is_live(sys.stdout) or not 0 < count < shutil.get_terminal_size().lines:
        yield echo_changes
        return
    with Live(console=printing.console(sys.stdout), auto_refresh=False) as live:
        yield lambda lines: live.update(
            Text(printing.plain("\n".join(lines)), no_wrap=True, overflow="ellipsis"), refresh=True
        )
