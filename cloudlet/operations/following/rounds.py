"""One round of `follow`: pulls, deploys a new commit, and pushes the lock file.

The pull may replace cloudlet's own source. So each deployment runs in a new process, and this one
must import nothing after the pull.
"""

import json
import os
import subprocess
import sys
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import asdict, dataclass, replace
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Final
from urllib.parse import quote

from cloudlet import requirement
from cloudlet.operations import plain_file
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.process import SIGNALLED
from components.base import atomic_file
from components.history import origin
from components.project.dial_file import DIAL
from components.project.file_lock import LockTimeoutError, exclusive
from components.project.folder import is_checkout
from components.project.layout import Layout
from components.project.own_program import SCHEMA

from . import outcome
from .clone import Clone, CloneError
from .outcome import RoundResult

# A phone may stay off for weeks, and each attempt may restart a service whose edit is at fault.
QUICK_ATTEMPTS: Final = 6
SLOW_RETRY_SECONDS: Final = 3600
TURN_TIMEOUT_SECONDS: Final = 3600
_UNFINISHED: Final = (None, os.EX_TEMPFAIL)
# The shell has the lock as its stdin for as long as the command runs, and passes it to no process:
# Pulumi's plugins outlive a killed run, and would keep the lock from the round that ends them.
_HOLDING_LOCK: Final = ("/bin/sh", "-c", 'trap : HUP INT TERM; "$@" </dev/null; exit $?', "sh")


@dataclass(frozen=True, kw_only=True)
class LastRun:
    """The last deployment of ``commit``. Its exit code ``status`` is None if it has not ended."""

    commit: str = ""
    status: int | None = 0
    attempts: int = 0
    began: float = 0
    requirements: str | None = None
    """The text of requirements.txt whose packages are installed."""
    update_status: int | None = 0
    """Like ``status``, for the last `update` since that deployment."""
    has_failed_upgrade: bool = False
    """Whether the last upgrade of the phones has failed, or was killed."""

    @property
    def is_open(self) -> bool:
        """Whether a further `up` may succeed without a new commit. It also ends an update."""
        return self.status in _UNFINISHED or (not self.status and self.update_status in _UNFINISHED)

    def is_due(self, commit: str, now: float) -> bool:
        """Returns whether a round that has pulled ``commit`` must deploy it."""
        return commit != self.commit or (self.is_open and self._may_retry(now))

    def is_update_due(self, now: float) -> bool:
        """Returns whether only `update` can end the last update, because the commit has failed."""
        return not self.is_open and self.update_status in _UNFINISHED and self._may_retry(now)

    def started(self, commit: str, now: float) -> LastRun:
        attempts = self.attempts + 1 if self.is_open and commit == self.commit else 1
        return replace(
            self, commit=commit, status=None, update_status=0, attempts=attempts, began=now
        )

    def updating(self, now: float) -> LastRun:
        attempts = self.attempts + 1 if self.update_status in _UNFINISHED else 0
        return replace(self, update_status=None, attempts=attempts, began=now)

    def _may_retry(self, now: float) -> bool:
        return self.attempts < QUICK_ATTEMPTS or abs(now - self.began) >= SLOW_RETRY_SECONDS


@dataclass(frozen=True, kw_only=True)
class Follower:
    """Follows the branch for the lab ``stack``. ``options`` go to `up` and `update`."""

    layout: Layout
    stack: PulumiStack
    options: Sequence[str] = ()
    echo: Callable[[str], None]

    def run(self, *, update: bool, retry: bool, upgrade: bool = False) -> RoundResult:
        """Does one round. Raises OperationError if git refuses a step."""
        clone = Clone.around(self.layout.root)
        with ExitStack() as turn:
            try:
                mutex = self._await_turn(turn, update=update, retry=retry, upgrade=upgrade)
            except LockTimeoutError:
                summary = f"{self.stack.name}: an earlier round still runs; a later one tries again"
                return RoundResult(status=os.EX_TEMPFAIL, summary=summary)
            last = self._commit_leftovers(clone, self._load())
            clone.pull(self._lock_file())
            commit = clone.head()
            is_due = retry or last.is_due(commit, time.time())
            update = update or (not is_due and last.is_update_due(time.time()))
            if is_due or update:
                clone.check_out_submodules()
                if is_due:
                    self._save(running := last.started(commit, time.time()))
                    last = self._up(running, mutex)
                if update and not last.is_open:
                    self._save(running := last.updating(time.time()))
                    last = replace(
                        running, update_status=self._cloudlet("update", mutex, self.options)
                    )
                clone.commit(self._lock_file(), self._other_files())
                self._save(replace(last, commit=clone.head()))
            result = self._push(clone, self._result(last))
            if upgrade and not last.is_open:
                return outcome.with_upgrade(result, self._upgrade(mutex))
            return outcome.with_upgrade(result, int(last.has_failed_upgrade))

    def _upgrade(self, mutex: int) -> int:
        """Upgrades the phones, and returns the exit code. No round repeats this unasked, because
        the owner has chosen the hour of the reboots."""
        last = self._load()
        self._save(replace(last, has_failed_upgrade=True))
        # A signal may leave a phone drained, and no round finishes that.
        status = self._cloudlet("upgrade", mutex, options=(), if_killed=1)
        if status == os.EX_TEMPFAIL:
            self._save(last)
        else:
            self._save(replace(last, has_failed_upgrade=bool(status)))
        return status

    def _commit_leftovers(self, clone: Clone, last: LastRun) -> LastRun:
        """Commits a lock file that somebody's `update` wrote, and all that a killed round left."""
        is_same = clone.head() == last.commit
        was_killed = None in (last.status, last.update_status)
        clone.commit(self._lock_file(), self._other_files() if was_killed else ())
        if last.update_status is None:
            commit = clone.head() if is_same else last.commit
            self._save(last := replace(last, commit=commit, update_status=os.EX_TEMPFAIL))
        return last

    def _push(self, clone: Clone, result: RoundResult) -> RoundResult:
        """Pushes the lock file, and adds a failure to the round's ``result``."""
        try:
            clone.push()
        except CloneError as error:
            self.echo(f"error: {error}")
            return RoundResult(status=1, summary=f"{result.summary}; {error.summary}")
        return result

    def _await_turn(self, turn: ExitStack, **flags: bool) -> int:
        """Locks the clone until ``turn`` ends, and returns the lock's file descriptor. Raises
        LockTimeoutError after a long wait, or at once if a round with the same job waits."""
        job = "+".join([quote(self.stack.name, safe=""), *(name for name in flags if flags[name])])
        with exclusive(self.layout.generated / f"follow-{job}.waiting.lock", seconds=0):
            # All labs of the folder share the clone.
            lock = exclusive(
                self.layout.generated / "follow.lock",
                lambda: self.echo("waiting until the last round has ended"),
                seconds=TURN_TIMEOUT_SECONDS,
            )
            return turn.enter_context(lock)

    def _up(self, running: LastRun, mutex: int) -> LastRun:
        file = self.layout.root / requirement.FILE
        wanted = file.read_text("utf-8", "replace") if file.exists() else ""
        if self._install(is_changed=running.requirements not in (None, wanted), mutex=mutex):
            return replace(running, status=os.EX_TEMPFAIL)
        return replace(
            running, status=self._cloudlet("up", mutex, self.options), requirements=wanted
        )

    def _install(self, *, is_changed: bool, mutex: int) -> int:
        """Installs the packages of the pulled commit, and returns the installer's exit code."""
        if is_checkout(self.layout.root):
            return self._call(["make", "--silent", "ready"], mutex)
        if not is_changed:
            return 0
        if find_spec("pip") is None:
            self.echo(
                f"warning: {requirement.FILE} has changed; install it, because there is no pip"
            )
            return 0
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--requirement", requirement.FILE]
        return self._call(pip, mutex)

    def _cloudlet(
        self, command: str, mutex: int, options: Sequence[str], if_killed: int = os.EX_TEMPFAIL
    ) -> int:
        words = [command, "--unattended", "--stack", self.stack.name, *options]
        self.echo(f"{self.stack.name}: running `{command}`")
        status = self._call([sys.executable, "-m", "cloudlet", *words], mutex)
        # A signal is no fault of the commit.
        return status if 0 <= status < SIGNALLED else if_killed

    def _call(self, command: Sequence[str], mutex: int) -> int:
        # If only this process is killed, the next round must still wait for the command.
        return subprocess.run(
            [*_HOLDING_LOCK, *command],
            cwd=self.layout.root,
            env=os.environ | {origin.FOLLOWING: "1"},
            stdin=mutex,
            check=False,
        ).returncode

    def _result(self, last: LastRun) -> RoundResult:
        commit = origin.commit_of(self.layout.root).commit
        if last.is_open:
            summary = "could not be completed; a later round tries again"
            result = RoundResult(status=os.EX_TEMPFAIL, summary=summary)
        else:
            result = outcome.of_commit(commit, self._history(), has_failed=bool(last.status))
        if last.update_status and not result.status:
            result = RoundResult(status=1, summary=f"{result.summary}, but an update has failed")
        return replace(result, summary=f"{self.stack.name}: commit {commit[:8]} {result.summary}")

    def _history(self) -> dict[str, Any] | None:
        """Returns the lab's record of deployments; None if it is unreadable or in doubt."""
        words = ["history", "--json", "--stack", self.stack.name]
        done = subprocess.run(
            [sys.executable, "-m", "cloudlet", *words],
            cwd=self.layout.root,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            check=False,
        )
        if done.returncode:
            return None
        # The command may first say what it installs.
        record = json.loads(b"{" + (b"\n" + done.stdout).partition(b"\n{")[2])
        return record if record["certain"] else None

    def _lock_file(self) -> Path:
        written = (plain_file.settings(self.stack.file) or {}).get("lock")
        path = written if isinstance(written, str) else f"stacks/{self.stack.name}.lock.yml"
        return self.layout.root / Path(path).expanduser()

    def _other_files(self) -> list[Path]:
        """Returns the files that `up` and `update` may write, beside the lock file."""
        root = self.layout.root
        return [self.stack.file, root / DIAL, root / SCHEMA]

    def _record(self) -> Path:
        return self.layout.generated / f"follow-{quote(self.stack.name, safe='')}.json"

    def _load(self) -> LastRun:
        try:
            return LastRun(**json.loads(self._record().read_bytes()))
        except FileNotFoundError, TypeError, ValueError:
            # The commit is then deployed again, which changes nothing if it runs.
            return LastRun()

    def _save(self, last: LastRun) -> None:
        atomic_file.write(self._record(), json.dumps(asdict(last)))
