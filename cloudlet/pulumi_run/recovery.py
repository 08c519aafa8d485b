"""Cleans up a Pulumi stack after a killed run."""

import hashlib
import json
import re
import subprocess
import sys
from collections.abc import Collection, Sequence
from pathlib import Path
from typing import Final

from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_location import plain_state_file
from components.project.layout import current_layout
from components.state.records import Record
from components.state.saved_state import State, pending, resources_in

from . import checkpoint, exports, locks
from .short_commands import PulumiCli

_CREATING: Final = ("creating",)
_CHANGING: Final = ("updating", "deleting")


def repair_file(cli: PulumiCli) -> None:
    """Restores a local state that a killed run has left incomplete."""
    if (state := cli.state_folder) is None:
        return
    left = [locks.lock_status(lock) for lock in locks.read(state, cli.about.project, cli.stack)]
    path = plain_state_file(state, cli.about.project, cli.stack)
    # If another run may still be writing, an incomplete file is not a damaged one.
    alone = all(status is locks.LockStatus.STALE for status in left)
    if cli.state_file() in (None, path) and alone and checkpoint.restore(path, killed=bool(left)):
        # Not on stdout, because a program may parse Pulumi's JSON there.
        print(
            f"The state of {cli.stack} is incomplete, as after a killed run: using the copy.",
            file=sys.stderr,
        )


def prepare(cli: PulumiCli) -> list[str]:
    """Removes a killed run's lock and pending operations. Returns a sentence for each reason why
    Pulumi's state is outdated: that run was updating or deleting resources, or the docker provider
    could not read new ones back. Only a refresh finds the difference."""
    if cli.backend.startswith("http"):
        # Pulumi Cloud does not tell whether the run with the pending operations has ended.
        return []
    state = cli.read_state() or {}
    unlock(cli)
    # `destroy` also retries unfinished updates and deletions.
    done_again = (*_CREATING, *_CHANGING) if cli.about.command == "destroy" else _CREATING
    _clear_pending(cli, cli.stack, _unfinished(state, done_again))
    unread = [
        record.resource_name
        for record in Record.all(resources_in(state))
        if record.creation_errors and record.type_name.startswith("docker:")
    ]
    reasons = {
        "The last run was interrupted in": _unfinished(state, _CHANGING),
        "Pulumi's state still has an error from the creation of": unread,
    }
    return [f"{reason} {', '.join(names)}" for reason, names in reasons.items() if names]


def run_marker(cli: PulumiCli) -> Path:
    """Returns the file that exists while this folder's run may have a lock in a remote backend."""
    name = hashlib.sha256(f"{cli.backend} {cli.stack}".encode()).hexdigest()[:16]
    return current_layout().cache / f"run-{name}"


def unlock(cli: PulumiCli) -> None:
    """Removes a killed run's lock. Raises SetupError if the lock's run may still be alive."""
    held_locks: list[locks.Lock] = []
    if cli.state_folder:
        held_locks = locks.read(cli.state_folder, cli.about.project, cli.stack)
    elif run_marker(cli).exists() or pending(cli.read_state() or {}):
        # Only a command that wants the lock lists its holders. This one refreshes nothing.
        nothing = f"--target=urn:pulumi:{cli.stack}::{cli.about.project}::cloudlet:index:None::none"
        held_locks = locks.parse(cli.run(*_refresh_arguments(cli), nothing).stderr)
    _remove_stale_locks(cli, cli.stack, held_locks)


def _remove_stale_locks(cli: PulumiCli, stack: str, held_locks: Sequence[locks.Lock]) -> None:
    for lock in held_locks:
        status = locks.lock_status(lock)
        if status is not locks.LockStatus.STALE:
            # cloudlet cannot check whether a process on another computer still runs.
            dead = f"; if it ended long ago, run `pulumi cancel {stack}`"
            # The zone stays, because the other computer may be in a different one.
            since = re.sub(r"\.\d+", "", lock.since)
            raise SetupError(
                f"another command is changing the lab {stack} (process {lock.pid} of "
                f"{lock.user}@{lock.host}, since {since}). Wait until that command "
                f"ends, then run yours again{dead if status is locks.LockStatus.ELSEWHERE else ''}"
            )
    if held_locks:
        names = ", ".join(str(lock.pid) for lock in held_locks)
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
    cli.call("stack", "import", "--stack", stack, given=json.dumps(cli.read_state()))


def _unfinished(state: State, kinds: Collection[str]) -> list[str]:
    return [record.resource_name for kind, record in pending(state) if kind in kinds]


def _refresh_arguments(cli: PulumiCli) -> list[str]:
    file = [f"--config-file={cli.about.config_file}"] if cli.about.config_file else []
    return ["--non-interactive", "refresh", "--yes", "--skip-preview", "--stack", cli.stack, *file]


def refresh(cli: PulumiCli) -> bool:
    """Runs `pulumi refresh` without output. Returns whether it succeeded.

    The `pulumi up` that follows shows any drift. If the refresh has failed, that `up` refreshes
    again and prints the error.
    """
    exports.forget()
    process = subprocess.Popen(
        [cli.program, *_refresh_arguments(cli)],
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
