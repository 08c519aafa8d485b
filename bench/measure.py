"""Measures one command: its time, its memory, and when it printed which line."""

import os
import subprocess
import threading
import time
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path

import psutil

# Each look at the memory takes the command some 10 ms of a processor.
EVERY_SECONDS = 0.5
MOST_SECONDS = 900.0


@dataclass(frozen=True, kw_only=True)
class Line:
    """A line of output, ``at`` so many seconds after the start."""

    at: float
    text: str


@dataclass(frozen=True, kw_only=True)
class Measured:
    """``peak_mb`` is the most memory that the command and all its child processes used at one
    moment. Shared memory counts once."""

    status: int
    seconds: float
    peak_mb: float
    lines: Sequence[Line]
    cpu_seconds: float = 0.0

    @property
    def output(self) -> str:
        return "".join(line.text for line in self.lines)


def measure(command: Sequence[str], cwd: Path, environment: Mapping[str, str]) -> Measured:
    """Runs the command. Kills it after a quarter of an hour."""
    started, cpu = time.monotonic(), _cpu_of_children()
    process = subprocess.Popen(
        command,
        cwd=cwd,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
    )
    peak = _Peak(process.pid)
    peak.start()
    stop = threading.Timer(MOST_SECONDS, process.kill)
    stop.start()
    assert process.stdout is not None
    lines = [Line(at=time.monotonic() - started, text=text) for text in process.stdout]
    status = process.wait()
    seconds = time.monotonic() - started
    stop.cancel()
    peak.ended.set()
    peak.join()
    return Measured(
        status=status,
        seconds=seconds,
        peak_mb=peak.megabytes,
        lines=lines,
        cpu_seconds=_cpu_of_children() - cpu,
    )


def _cpu_of_children() -> float:
    """Simulated phones are children of Docker, so they do not count."""
    used = os.times()
    return used.children_user + used.children_system


class _Peak(threading.Thread):
    def __init__(self, pid: int) -> None:
        super().__init__(daemon=True)
        self.ended = threading.Event()
        self.megabytes = 0.0
        self._pid = pid

    def run(self) -> None:
        while not self.ended.is_set():
            self.megabytes = max(self.megabytes, _held(self._pid) / 1e6)
            self.ended.wait(EVERY_SECONDS)


def _held(pid: int) -> int:
    try:
        root = psutil.Process(pid)
        family = [root, *root.children(recursive=True)]
    except psutil.NoSuchProcess:
        return 0
    total = 0
    for one in family:
        try:
            total += one.memory_full_info().pss
        except psutil.Error:
            # The process ended meanwhile.
            continue
    return total
