"""Shows each step of the simulator as one progress row, and writes its details to a log file."""

from collections.abc import Callable, Generator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext, suppress
from datetime import UTC, datetime
from pathlib import Path
from threading import Lock

from cloudlet.simulator.system import Notice
from cloudlet.terminal import progress
from cloudlet.terminal.printing import NAME_WIDTH, say

# Takes a row's name, its text during the step, and its text afterwards.
Step = Callable[[str, str, str], AbstractContextManager[object]]
DOCKER_STEP = ("Docker", "starting", "ready")


def no_step(*_texts: str) -> AbstractContextManager[object]:
    """Shows no row."""
    return nullcontext()


class StepRows:
    """A step gets its row with its first logged line, so a step with nothing to do has none."""

    def __init__(self, file: Path) -> None:
        self._file = file
        self._counter: progress.ProgressCounter | None = None
        self._row: ExitStack | None = None
        self._mutex = Lock()

    def log(self, line: str) -> None:
        if isinstance(line, Notice):
            say(f"lab: {line}")
        with self._mutex:
            if self._counter is None:
                return
            # A log that cannot be written must not stop the lab.
            with suppress(OSError):
                self._file.parent.mkdir(parents=True, exist_ok=True)
                with self._file.open("a", encoding="utf-8") as file:
                    file.write(f"{datetime.now(UTC):%Y-%m-%dT%H:%M:%SZ}  {line}\n")
            if self._row is None:
                self._row = ExitStack()
                self._row.enter_context(progress.reporting(self._counter))

    @contextmanager
    def step(self, name: str, doing: str, done: str) -> Generator[None]:
        name = name.ljust(NAME_WIDTH)
        self._counter = counter = progress.ProgressCounter(what=f"{name}  {doing}")
        has_failed = True
        try:
            yield
            has_failed = False
        finally:
            with self._mutex:
                row, self._row, self._counter = self._row, None, None
            if row:
                row.close()
                counter.what = counter.what if has_failed else f"{name}  {done}"
                progress.conclude(counter, has_failed=has_failed)
                if has_failed:
                    progress.print_stderr(f"The simulator's log is {self._file}")
