"""Shows one line for each of several jobs that run side by side."""

import shutil
import sys
from collections.abc import Callable, Sequence


class ProgressLines:
    """On a terminal, the lines change in their place. Elsewhere, each change is a new line."""

    def __init__(self, echo: Callable[[str], None]) -> None:
        self._echo = echo
        self._shown: Sequence[str] = ()

    def show(self, lines: Sequence[str]) -> None:
        """``lines`` has the same jobs in the same order each time."""
        if lines == self._shown:
            return
        columns, rows = shutil.get_terminal_size()
        # The cursor cannot go back to a line that has left the window.
        if sys.stdout.isatty() and len(lines) < rows:
            up = f"\x1b[{len(self._shown)}A" if self._shown else ""
            self._echo(up + "\n".join(f"{line[: columns - 1]}\x1b[K" for line in lines))
        else:
            for line in lines:
                if line not in self._shown:
                    self._echo(line)
        self._shown = lines
