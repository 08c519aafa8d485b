"""Runs a user's commands, and interrupts them at a given moment."""

import os
import re
import signal
import subprocess
import threading
import time
from collections.abc import Callable, Generator, Iterable
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field
from pathlib import Path

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.lab.harness import NAME, PHONES, ROOT, Lab, Run

# Without the `cat`, the command would stay on the phone after its reader has ended.
_EVENTS = """
docker events --format '{{.Type}} {{.Action}} {{.Actor.Attributes.name}}' &
echo listening; cat >/dev/null; kill $!
"""


@dataclass(kw_only=True)
class Interruption:
    """Calls ``act`` with the command's process id at the ``number``th line that matches."""

    pattern: str
    number: int
    act: Callable[[int], None]
    reads_docker: bool = True
    """Whether the lines are the events of the manager's Docker, or the command's output."""
    line: str = ""
    """The line at which it came; empty if the command has ended before."""
    _is_due: threading.Event = field(default_factory=threading.Event)
    _due_line: str = ""
    _seen: int = 0

    def take(self, line: str) -> None:
        if re.search(self.pattern, line):
            self._seen += 1
            if self._seen == self.number:
                self._due_line = line.strip()
                self._is_due.set()

    def act_if_due(self, pid: int, seconds: float) -> None:
        if self.line:
            time.sleep(seconds)
        elif self._is_due.wait(seconds):
            self.line = self._due_line
            self.act(pid)


class Commands:
    """The commands of a lab, through `cloudlet` or as plain `pulumi`."""

    def __init__(self, lab: Lab, seconds: float) -> None:
        self._lab, self._seconds = lab, seconds
        self._killed: set[int] = set()
        self.log = ""

    def cloudlet(self, *words: str, interruption: Interruption | None = None) -> Run:
        return self._run(self._lab.command(*words), self._lab.environment, words, interruption)

    def pulumi(self, *words: str, interruption: Interruption | None = None) -> Run:
        """Runs Pulumi as in a shell after `make env`."""
        lab = self._lab
        environment = pulumi_environment(current_layout(), lab.environment, stack=lab.stack)
        environment |= {"STACK": lab.stack, "PULUMI_OPTION_CONFIG_FILE": str(lab.config)}
        command = ["pulumi", *words, "--yes", "--stack", lab.stack, "--non-interactive"]
        return self._run(command, environment, ("plain pulumi", *words), interruption)

    def wrapped_pulumi(self, *words: str) -> Run:
        command = self._lab.pulumi_command(*words, "--yes")
        return self._run(command, self._lab.environment, ("pulumi", *words), None)

    def kill(self, pid: int) -> None:
        """Does what `kill -9 %1` does. Plugins with their own process groups stay."""
        self._killed.add(pid)
        with suppress(ProcessLookupError):
            os.killpg(pid, signal.SIGKILL)

    def end_orphans(self) -> None:
        """Ends what the killed commands have left, whose memory would add up over a series."""
        backend = self._lab.environment["PULUMI_BACKEND_URL"].encode()
        for process in Path("/proc").glob("[0-9]*"):
            pid = int(process.name)
            with suppress(OSError):
                if os.getsid(pid) in self._killed and backend in (process / "environ").read_bytes():
                    os.kill(pid, signal.SIGKILL)
        self._killed.clear()

    def _run(
        self,
        command: list[str],
        environment: dict[str, str],
        title: Iterable[str],
        interruption: Interruption | None,
    ) -> Run:
        """Raises subprocess.TimeoutExpired."""
        started, lines = time.monotonic(), list[str]()

        def take(line: str) -> None:
            lines.append(line)
            if interruption and not interruption.reads_docker:
                interruption.take(line)

        with _docker_events(interruption):
            process = subprocess.Popen(
                command,
                cwd=ROOT,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
                errors="replace",
                start_new_session=True,
            )
            reader = _read(process, take)
            try:
                while process.poll() is None and time.monotonic() < started + self._seconds:
                    if interruption:
                        interruption.act_if_due(process.pid, 0.1)
                    else:
                        time.sleep(0.1)
            finally:
                if is_late := process.poll() is None:
                    self.kill(process.pid)
        status = process.wait()
        # An orphan may keep the pipe open.
        reader.join(2)
        output, seconds = "".join(lines), time.monotonic() - started
        came = (
            f", interrupted at `{interruption.line}`" if interruption and interruption.line else ""
        )
        self.log += (
            f"\n===== {' '.join(title)}: exit {status} after {seconds:.0f} s{came}\n{output}"
        )
        if is_late:
            raise subprocess.TimeoutExpired(" ".join(title), self._seconds, output)
        return Run(status=status, output=output, seconds=seconds)


def _read(process: subprocess.Popen[str], take: Callable[[str], None]) -> threading.Thread:
    def read() -> None:
        assert process.stdout
        with process.stdout as lines:
            for line in lines:
                take(line)

    thread = threading.Thread(target=read, daemon=True)
    thread.start()
    return thread


@contextmanager
def _docker_events(interruption: Interruption | None) -> Generator[None]:
    if interruption is None or not interruption.reads_docker:
        yield
        return
    command = ["docker", "exec", "-i", f"cloudlet-{NAME}-{PHONES[0]}", "sh", "-c", _EVENTS]
    process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    assert process.stdin
    assert process.stdout
    with process.stdin:
        process.stdout.readline()
        reader = _read(process, interruption.take)
        yield
    process.wait(60)
    reader.join(60)
