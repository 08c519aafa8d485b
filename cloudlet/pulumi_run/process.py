"""Runs Pulumi in a child process, and reads its output and its events until it exits."""

import json
import os
import select
import signal
import subprocess
import sys
import tempfile
import threading
from collections.abc import Callable, Generator
from contextlib import closing, contextmanager, suppress
from dataclasses import replace
from types import FrameType
from typing import IO, Final

from cloudlet.lab_file.lab_location import value_of
from components.project.run_options import RunOptions

from . import events, exports, orphans
from .event_log import EventLog
from .launch import Launch
from .watcher import Collector, Watcher

# If a signal ended a command, its exit code is at least this number.
SIGNALLED: Final = 128
INTERRUPTED: Final = SIGNALLED + signal.SIGINT
WITH_EVENTS: Final = ("up", "update", "preview", "refresh", "destroy")
_POLL_SECONDS: Final = 0.05
_CHUNK_BYTES: Final = 1 << 20


def run(launch: Launch, watcher: Watcher, options: RunOptions | None = None) -> int:
    """Runs Pulumi, and waits for it to exit even after Ctrl-C. Returns its exit code."""
    command = launch.about.command
    options = replace(
        options or RunOptions(),
        command=command,
        state_file=str(launch.cli.state_file() or ""),
        is_redirected=watcher.takes_stdout or not sys.stdout.isatty(),
        logs_events=command in WITH_EVENTS and not value_of(launch.arguments, "--event-log"),
    )
    # Not a pipe: Pulumi opens its log for reading, too, and so would wait forever for a reader
    # that was killed. The file has no name.
    with (
        closing(launch),
        tempfile.TemporaryFile() as file,
        _noting_signals(watcher) as to_forward,
        closing(watcher),
        closing(EventLog(f"pulumi {command}")) as log,
        _start(launch, watcher, options, file) as process,
    ):
        new_events = _EventReader(file, watcher, log)
        for _ in _read_output(process, watcher):
            while to_forward:
                process.send_signal(to_forward.pop())
            launch.admit_others()
            new_events.read()
            watcher.tick()
    exports.forget()
    if process.returncode >= 0 and not watcher.is_interrupted and not watcher.ended_by:
        launch.note_orderly_end()
    if process.returncode:
        # Even a wrong passphrase makes Pulumi leave its language plugin running.
        orphans.end(launch.cli.environment)
    return process.returncode if process.returncode >= 0 else SIGNALLED - process.returncode


def capture(
    launch: Launch, options: RunOptions | None = None, *, given: str = ""
) -> subprocess.CompletedProcess[str]:
    """Runs Pulumi without printing its output. ``given`` is the stdin of a short command."""
    if launch.about.command not in WITH_EVENTS:
        return launch.cli.run(*launch.arguments, given=given)
    kept = Collector()
    status, outputs = run(launch, kept, options), (kept.output, kept.errors)
    if kept.ended_by:
        raise SystemExit(SIGNALLED + kept.ended_by)
    if kept.is_interrupted:
        raise KeyboardInterrupt
    texts = (output.decode(errors="replace") for output in outputs)
    return subprocess.CompletedProcess(launch.arguments, status, *texts)


def _start(
    launch: Launch, watcher: Watcher, options: RunOptions, file: IO[bytes]
) -> subprocess.Popen[bytes]:
    arguments = [*launch.arguments]
    environment = launch.cli.environment | options.variables()
    if options.logs_events:
        os.set_inheritable(file.fileno(), True)
        # The Automation API relies on the same option, which exists only with this variable.
        arguments.append(f"--event-log=/dev/fd/{file.fileno()}")
        environment["PULUMI_DEBUG_COMMANDS"] = "true"
    sys.stdout.flush()
    return subprocess.Popen(
        [launch.cli.program, *arguments],
        cwd=launch.folder,
        env=environment,
        stdin=subprocess.DEVNULL if watcher.takes_stderr else None,
        stdout=subprocess.PIPE if watcher.takes_stdout else None,
        stderr=subprocess.PIPE if watcher.takes_stderr else None,
        # The user's arguments may name an open file, as in `--plan <(…)`.
        close_fds=False,
    )


class _Lines:
    """Splits a stream into lines, and passes each to ``take``."""

    def __init__(self, take: Callable[[bytes], None]) -> None:
        self._take, self._rest = take, b""

    def add(self, data: bytes) -> None:
        """Takes the next bytes; empty at the stream's end."""
        *lines, self._rest = (self._rest + data).split(b"\n")
        for line in lines:
            self._take(line + b"\n")
        if self._rest and not data:
            self._take(self._rest)


class _EventReader:
    def __init__(self, file: IO[bytes], watcher: Watcher, log: EventLog) -> None:
        self._file, self._watcher, self._log = file, watcher, log
        self._lines, self._offset = _Lines(self._take), 0

    def read(self) -> None:
        # On macOS, Pulumi shares the file's position with this process.
        while data := os.pread(self._file.fileno(), _CHUNK_BYTES, self._offset):
            self._offset += len(data)
            self._lines.add(data)

    def _take(self, line: bytes) -> None:
        try:
            event = events.parse(json.loads(line))
        except ValueError, KeyError:
            self._watcher.event(None)
        else:
            self._watcher.event(event)
            self._log.take(event)


def _read_output(process: subprocess.Popen[bytes], watcher: Watcher) -> Generator[None]:
    """Yields after each read, and last after the process has exited. It does not wait for the
    pipes' ends, because a daemon that a plugin starts may keep them open."""
    streams = ((process.stdout, watcher.stdout), (process.stderr, watcher.stderr))
    pipes = {pipe.fileno(): _Lines(take) for pipe, take in streams if pipe}
    while True:
        if not pipes:
            with suppress(subprocess.TimeoutExpired):
                process.wait(_POLL_SECONDS)
        has_ended = process.poll() is not None
        ready = select.select([*pipes], [], [], _POLL_SECONDS if pipes and not has_ended else 0)[0]
        for pipe in ready:
            data = os.read(pipe, _CHUNK_BYTES)
            pipes[pipe].add(data)
            if not data:
                del pipes[pipe]
        yield
        if has_ended and not ready:
            return


@contextmanager
def _noting_signals(watcher: Watcher) -> Generator[list[int]]:
    """Notes signals in ``watcher``, and yields the list of those that Pulumi has yet to get."""
    received: list[int] = []

    def handle(number: int, _frame: FrameType | None) -> None:
        if number == signal.SIGINT:
            # The terminal sent it to Pulumi, too. A second signal would abort Pulumi immediately.
            watcher.is_interrupted = True
        else:
            watcher.ended_by = number
            received.append(number)

    is_main = threading.current_thread() is threading.main_thread()
    before = {
        number: signal.signal(number, handle)
        for number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP)
        if is_main and signal.getsignal(number) is not signal.SIG_IGN
    }
    try:
        yield received
    finally:
        for number, handler in before.items():
            signal.signal(number, handler)
