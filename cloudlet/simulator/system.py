"""Runs commands on this computer, as root if needed. Tests replace its class `System`."""

import os
import shutil
import subprocess
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from threading import Event

from cloudlet.simulator.errors import LabError
from cloudlet.terminal import progress
from components.project.folder import lab_folder

FOLDER = lab_folder()
# The lab writes only here; git ignores this folder.
STATE = FOLDER / ".cloudlet"

# docker begins messages of the engine with this text.
_DAEMON = "docker: Error response from daemon: "
# docker ends its messages with this text; it differs by version.
_HINTS = ("See 'docker", "Run 'docker")

# The exit code of the command `timeout`, too.
TIMED_OUT = 124

_APT_LOCK_SECONDS = 1800
_APT_PAUSE_SECONDS = 2

Log = Callable[[str], None]
# Once set, no new command starts. Running ones finish, because apt must not be interrupted.
cancelled = Event()


class Notice(str):
    """A line for a `Log` that the user must read, even if the other lines only go to a file."""

    __slots__ = ()


@dataclass(frozen=True, kw_only=True)
class Completed:
    """The result of a command."""

    code: int
    out: str = ""
    error: str = ""

    @property
    def ok(self) -> bool:
        return self.code == 0

    @property
    def last_line(self) -> str:
        lines = (self.error.strip() or self.out.strip()).splitlines()
        reported = [line.strip() for line in lines if line.strip() and not line.startswith(_HINTS)]
        return reported[-1].removeprefix(_DAEMON) if reported else f"exit code {self.code}"

    def checked(self, failure: str) -> str:
        if not self.ok:
            raise LabError(f"{failure}: {self.last_line}")
        return self.out


class System:
    """A thin wrapper around the host's commands and files, so that tests can fake them. Before
    `sudo` asks for the password, it prints which program needs root."""

    def which(self, name: str) -> str | None:
        return shutil.which(name) or shutil.which(name, path="/usr/sbin:/sbin:/usr/local/sbin")

    def run(
        self, command: Sequence[str], *, stdin: bytes | None = None, timeout: float | None = None
    ) -> Completed:
        """Runs a command. A failure, a missing program (127) or a timeout (124) does not raise."""
        _announce(command)
        limited, own_timeout = command, timeout
        if command[0] == "sudo" and timeout is not None:
            # Only root can stop a program that root started. The time to type a password does not
            # count.
            limited = ["sudo", "timeout", "--kill-after=5", f"{timeout:g}", *command[1:]]
            own_timeout = None
        try:
            # A command without its own input must not read cloudlet's stdin.
            done = subprocess.run(
                limited, check=False, capture_output=True, timeout=own_timeout, input=stdin or b""
            )
        except FileNotFoundError:
            return Completed(code=127, error=f"{command[0]}: not found")
        except subprocess.TimeoutExpired as late:
            code, out, error = TIMED_OUT, late.stdout or b"", b""
        else:
            code, out, error = done.returncode, done.stdout, done.stderr
        reported = error.decode(errors="replace")
        if timeout is not None and code == TIMED_OUT:
            reported += f"{command[0]}: no answer in {timeout:g} s"
        return Completed(code=code, out=out.decode(errors="replace"), error=reported)

    def stream(self, command: Sequence[str], each_line: Log) -> Completed:
        _announce(command)
        lines: list[str] = []
        with subprocess.Popen(
            command,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            errors="replace",
        ) as process:
            assert process.stdout is not None
            for line in process.stdout:
                lines.append(line)
                each_line(line.rstrip("\n"))
        return Completed(code=process.returncode, out="".join(lines))

    def pipe(self, producer: Sequence[str], consumer: Sequence[str]) -> Completed:
        _announce(producer)
        _announce(consumer)
        # apt would read the terminal. sudo then sets it to raw mode, which garbles the progress
        # rows: https://github.com/sudo-project/sudo/issues/466
        with subprocess.Popen(
            producer, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.PIPE
        ) as first:
            second = subprocess.run(consumer, check=False, stdin=first.stdout, capture_output=True)
            assert first.stdout is not None
            assert first.stderr is not None
            first.stdout.close()
            stderr = first.stderr.read().decode(errors="replace")
        if first.returncode:
            return Completed(code=first.returncode, error=stderr)
        return Completed(
            code=second.returncode,
            out=second.stdout.decode(errors="replace"),
            error=second.stderr.decode(errors="replace"),
        )

    def spawn(self, command: Sequence[str], log: Path) -> None:
        """Starts a detached program that writes to `log` and outlives this process."""
        if command[0] == "sudo":
            # In a separate session, sudo could not ask for the password.
            detached = 'trap "" HUP; setsid "$@" >>"$0" 2>&1 </dev/null &'
            self.run(["sudo", "sh", "-c", detached, str(log), *command[1:]])
            return
        with log.open("ab") as stream:
            subprocess.Popen(
                command,
                stdin=subprocess.DEVNULL,
                stdout=stream,
                stderr=stream,
                start_new_session=True,
            )

    def apt_install(self, *packages: str, log: Log, each_line: Log = lambda _: None) -> None:
        """Installs packages. Waits while another program, such as a new system's updater, holds
        apt's lock. The option DPkg::Lock::Timeout does not cover the lock on package lists."""
        root = [] if self.is_root() else ["sudo"]
        apt = [*root, "env", "LC_ALL=C", "DEBIAN_FRONTEND=noninteractive", "apt-get", "-q", "-y"]
        for step in (["update"], ["install", "--no-install-recommends", *packages]):
            waited = 0
            while not (done := self.stream([*apt, *step], each_line)).ok:
                if "Could not get lock" not in done.out or waited >= _APT_LOCK_SECONDS:
                    raise LabError(f"apt-get {step[0]} failed: {done.last_line}")
                if not waited:
                    log(Notice("a different program uses apt: waiting until it has finished"))
                self.sleep(_APT_PAUSE_SECONDS)
                waited += _APT_PAUSE_SECONDS

    def is_root(self) -> bool:
        return os.geteuid() == 0

    def exists(self, path: str) -> bool:
        try:
            return Path(path).exists()
        except PermissionError:
            return True

    def read(self, path: str) -> str:
        try:
            return Path(path).read_text(errors="replace")
        except OSError:
            return ""

    def environment(self, name: str) -> str:
        return os.environ.get(name, "")

    def sleep(self, seconds: float) -> None:
        time.sleep(seconds)


def _announce(command: Sequence[str]) -> None:
    if cancelled.is_set():
        raise LabError("stopped, because Pulumi could not be installed; see above")
    if command[0] == "sudo":
        words = (word for word in command[1:] if word != "env" and "=" not in word)
        ask_for_password(next(words))


@cache
def ask_for_password(program: str) -> None:
    """If sudo needs a password, says that `program` needs root and prompts, once per program."""
    asks = subprocess.run(
        ["sudo", "-n", "true"], check=False, stdin=subprocess.DEVNULL, capture_output=True
    )
    if asks.returncode:
        with progress.paused():
            print(f"lab: {program} needs root here, so sudo may ask for your password", flush=True)
            subprocess.run(["sudo", "-v"], check=False)
