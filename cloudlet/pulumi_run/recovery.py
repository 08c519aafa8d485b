"""Prepares a Pulumi stack for a run: creates a missing stack, and cleans up after a killed run."""

import subprocess
import sys
from collections.abc import Collection, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from cloudlet.toolchain import lab_writes
from cloudlet.toolchain.errors import ToolchainError
from cloudlet.toolchain.project import (
    CHANGING,
    DEFAULT_STACK,
    Invocation,
    plain_state_file,
    state_file,
)
from components.project import saved_state
from components.project.hints import hint

from . import checkpoint, exports, locks
from .events import name_of

_CREATING: Final = ("creating",)
_CHANGING: Final = ("updating", "deleting")


@dataclass(frozen=True)
class PulumiCli:
    """Runs short `pulumi` commands. `about` names the Pulumi project and stack."""

    program: str
    environment: dict[str, str]
    about: Invocation

    def run(self, *arguments: str, given: str = "") -> subprocess.CompletedProcess[bytes]:
        if "export" not in arguments and "config" not in arguments:
            exports.forget()
        return subprocess.run(
            [self.program, *arguments],
            cwd=self.about.directory,
            env=self.environment,
            # Bytes, because text mode would turn a secret's carriage returns into newlines.
            input=given.encode(errors="surrogateescape"),
            capture_output=True,
            check=False,
        )

    def read_state(self, file: Path | None) -> saved_state.State | None:
        """Works like :func:`saved_state.read`. ``file`` is the state, if it is local."""
        stack = self.about.stack or DEFAULT_STACK

        def export() -> subprocess.CompletedProcess[str]:
            done = self.run("stack", "export", "--non-interactive", "--stack", stack)
            texts = (it.decode(errors="replace") for it in (done.stdout, done.stderr))
            return subprocess.CompletedProcess(done.args, done.returncode, *texts)

        return saved_state.read(stack, file, export)

    def call(self, *arguments: str, given: str = "") -> str:
        """Returns the command's output. Raises ToolchainError if it fails."""
        done = self.run("--non-interactive", *arguments, given=given)
        if done.returncode != 0:
            reason = " ".join((done.stderr or done.stdout).decode(errors="replace").split())
            raise ToolchainError(f"pulumi {' '.join(arguments[:2])} failed: {reason}")
        return done.stdout.decode()


def prepare(cli: PulumiCli, state: Path) -> list[str]:
    """Creates the Pulumi stack if it is missing, and repairs its state and locks after a killed
    run. Returns the names of the resources that the killed run was updating or deleting. Pulumi's
    state still has their old values, so only a refresh finds the difference."""
    about = cli.about
    stack = about.stack or DEFAULT_STACK
    left = [locks.lock_status(lock) for lock in locks.read(state, about.project, stack)]
    path = plain_state_file(state, about.project, stack)
    plain = state_file(state, about.project, stack) in (None, path)
    # If another run may still be writing, an incomplete file is not a damaged one.
    alone = all(status is locks.LockStatus.STALE for status in left)
    if plain and alone and checkpoint.restore(path, killed=bool(left)):
        # Not on stdout, because a program may parse Pulumi's JSON there.
        print(
            f"The last run was killed while it wrote the state of {stack}: using the copy.",
            file=sys.stderr,
        )
    if state_file(state, about.project, stack) is None:
        _init_stack(cli, stack)
        return []
    if about.command not in CHANGING:
        return []
    _remove_stale_locks(cli, stack, locks.read(state, about.project, stack))
    deployment = latest(cli, state)
    # `destroy` also retries unfinished updates and deletions.
    done_again = (*_CREATING, *_CHANGING) if about.command == "destroy" else _CREATING
    _clear_pending(cli, stack, _unfinished(deployment, done_again))
    return _unfinished(deployment, _CHANGING)


def _init_stack(cli: PulumiCli, stack: str) -> None:
    """Creates the Pulumi stack for a lab; raises `ToolchainError` if the lab config is missing."""
    configuration = cli.about.directory / f"Pulumi.{stack}.yaml"
    if not configuration.is_file():
        raise ToolchainError(
            f"there is no stack {stack} and no {configuration.name}: make one with "
            f"`{hint('new-lab', name=stack)}`, or name a different lab, as in "
            f"`{hint('up', stack='school')}`"
        )
    before = configuration.read_bytes()
    with lab_writes.changing_only(configuration, lambda key: key[0] != "config"):
        cli.call("stack", "init", stack)
    # The secrets are encrypted with the salt in the lab config, so that salt must stay. Only a file
    # without a salt keeps the one that Pulumi writes.
    if b"encryptionsalt" in before and configuration.read_bytes() != before:
        configuration.write_bytes(before)


def _remove_stale_locks(cli: PulumiCli, stack: str, found: Sequence[locks.Lock]) -> None:
    for lock in found:
        status = locks.lock_status(lock)
        if status is not locks.LockStatus.STALE:
            # cloudlet cannot check whether a process on another computer still runs.
            dead = f"; if it ended long ago, run `pulumi cancel {stack}`"
            raise ToolchainError(
                f"another command is changing the lab {stack} (process {lock.pid} of "
                f"{lock.user}@{lock.host}, since {lock.since[:19]}). Wait until that command "
                f"ends, then run yours again{dead if status is locks.LockStatus.ELSEWHERE else ''}"
            )
    if found:
        names = ", ".join(str(lock.pid) for lock in found)
        print(f"The last run (process {names}) was killed: removing its lock on {stack}.")
        cli.call("cancel", "--yes", "--stack", stack)


def _clear_pending(cli: PulumiCli, stack: str, unfinished: Sequence[str]) -> None:
    """Removes a killed Pulumi run's pending operations, about which Pulumi would warn forever.

    The next run repeats them. Exporting and importing the state clears them without contacting a
    phone.
    """
    if not unfinished:
        return
    print(f"The last run was interrupted in {', '.join(unfinished)}: doing this again.")
    exported = cli.call("stack", "export", "--stack", stack)
    cli.call("stack", "import", "--stack", stack, given=exported)


def latest(cli: PulumiCli, state: Path) -> dict[str, Any]:
    """Returns the latest deployment of the command's Pulumi stack; empty if it has none."""
    found = cli.read_state(state_file(state, cli.about.project, cli.about.stack or DEFAULT_STACK))
    return found["deployment"] if found else {}


def _unfinished(deployment: dict[str, Any], kinds: Collection[str]) -> list[str]:
    return [
        name_of(operation["resource"]["urn"])
        for operation in deployment.get("pending_operations") or []
        if operation.get("type") in kinds
    ]


def refresh(cli: PulumiCli) -> bool:
    """Runs `pulumi refresh` without output. Returns whether it succeeded.

    The `pulumi up` that follows shows any drift. If the refresh has failed, that `up` refreshes
    again and prints the error.
    """
    file = cli.about.config_file
    process = subprocess.Popen(
        [
            *(cli.program, "--non-interactive", "refresh", "--yes", "--skip-preview"),
            *("--stack", cli.about.stack or DEFAULT_STACK),
            *(["--config-file", file] if file else []),
        ],
        cwd=cli.about.directory,
        env=cli.environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        return process.wait() == 0
    except KeyboardInterrupt:
        # Pulumi got the signal, too, and exits on its own.
        process.wait()
        raise
