"""The progress line of an import or a mirror."""

from collections.abc import Callable

from components.base.polling import Deadline
from components.base.sizes import format_size
from components.compose.report import one_line

PROGRESS_SECONDS = 5.0


class CopyProgress:
    """Shows how much of a folder has reached its phone."""

    def __init__(
        self,
        stack: str,
        path: str,
        phone: str,
        done: int,
        total: int,
        show: Callable[[str], object],
    ) -> None:
        # The display finds the stack's row by these first words.
        self._doing = one_line(f"{stack}: copying {path} to {phone}")
        self._done, self._total, self._show = done, total, show
        self._next_report = Deadline(PROGRESS_SECONDS)
        self._report()

    def count(self, size: int) -> None:
        self._done += size
        if self._next_report.expired:
            self._next_report.restart()
            self._report()

    def _report(self) -> None:
        self._show(f"{self._doing}: {format_size(self._done)} of {format_size(self._total)}")
