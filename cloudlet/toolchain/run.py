"""Runs `pulumi`, and continues after a run that was interrupted."""

import contextlib
import json
import os
import shutil
import subprocess
import sys
from collections.abc import Collection, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, NoReturn

from components.project.hints import LAB, hint

from . import checkpoint, docker_variables, file_checks, file_lock, locks, orphans, output_filter
from .environment import COMMAND, UNWATCHED, pulumi_environment, speed_variables
from .errors import ToolchainError
from .layout import Layout
from .project import (
    CHANGING,
    DEFAULT_STACK,
    Invocation,
    file_backend,
    names_a_stack,
    parse_invocation,
    plain_state_file,
    state_file,
    value_of,
)

_CREATING: Final = ("creating",)
_CHANGING: Final = ("updating", "deleting")
_WITH_ROWS: Final = ("up", "update", "preview", "refresh", "destroy")
_SHOWING_PROGRESS: Final = ("up", "update", "destroy")
# With these words, Pulumi configures providers as the state records them.
_FROM_STATE: Final = frozenset({"refresh", "destroy", "--refresh", "-r"})


def pulumi(layout: Layout, arguments: Sequence[str]) -> NoReturn:
    """Becomes `pulumi` with these arguments, in this checkout's environment.

    Before that, for a `file://` backend, it makes a missing stack, removes the lock of a killed
    run, and forgets creations that the killed run did not finish. This process is replaced by
    pulumi, so Ctrl-C reaches it once, and its exit code is ours. Without a terminal,
    :mod:`.output_filter` shortens its output.
    """
    about = parse_invocation(arguments, Path.cwd())
    if about.command in _WITH_ROWS and not sys.stdout.isatty():
        # This must come before we hold anything that only one process may hold.
        output_filter.fork_and_filter_stdout(at_once=about.command in _SHOWING_PROGRESS)
    environment = pulumi_environment(layout, stack=about.stack or DEFAULT_STACK)
    environment = docker_variables.filter_environment(environment, recorded=[])
    program = shutil.which("pulumi", path=environment["PATH"])
    if program is None:
        raise ToolchainError(f"pulumi is not installed yet; run `{hint('ready')}`")
    environment[LAB] = about.stack or DEFAULT_STACK
    orphans.end(environment)
    given = list(arguments)
    state = file_backend(environment)
    if state is not None:
        state.mkdir(parents=True, exist_ok=True)
    if about.stack is not None:
        file_checks.check_yaml(about, arguments)
        file_checks.check_project(about, arguments, state)
    if about.stack is not None and state is not None:
        if state_file(state, about.project, about.stack) is not None:
            file_checks.check_file(about, arguments)
        if about.command in CHANGING:
            file_lock.acquire(state / f"{about.project}-{about.stack}.start")
        half_changed = _prepare(program, environment, state, about)
        if half_changed or _FROM_STATE.intersection(word.split("=")[0] for word in arguments):
            recorded = _latest(state, about.project, about.stack).get("resources") or []
            environment = docker_variables.filter_environment(environment, recorded)
        if half_changed and about.command == "up":
            print(
                f"The last run was interrupted in {', '.join(half_changed)}: reading the "
                "phones again.",
                flush=True,
            )
            if not _refreshed(program, environment, about, arguments):
                given.append("--refresh")
        if not names_a_stack(arguments):
            given += ["--stack", DEFAULT_STACK]
    file_checks.check_size(about, arguments, partial(_call, program, environment, about))
    _execute(program, given, environment | speed_variables(layout, environment), about)


def _execute(
    program: str, arguments: Sequence[str], environment: dict[str, str], about: Invocation
) -> NoReturn:
    state = file_backend(environment)
    environment[COMMAND] = about.command
    environment[orphans.ENGINE] = str(os.getpid())
    if not sys.stdout.isatty():
        environment[UNWATCHED] = "true"
    sys.stdout.flush()
    if about.stack is not None and state is not None and about.command in CHANGING:
        held = partial(locks.read, state, about.project, about.stack)
        file_lock.release_when(lambda process: any(lock.pid == process for lock in held()))
    os.execve(program, ["pulumi", *arguments], environment)  # noqa: S606  no shell is wanted


def make_stack(layout: Layout, stack: str) -> None:
    """Make the Pulumi stack of a lab that has only its file yet, so that `pulumi` works by hand.

    Where this fails, `pulumi` itself prints the reason: the passphrase may not be set yet.
    """
    environment = pulumi_environment(layout, stack=stack)
    program = shutil.which("pulumi", path=environment["PATH"])
    state = file_backend(environment)
    if program is None or state is None:
        return
    with contextlib.suppress(ToolchainError):
        about = parse_invocation(("preview", "--stack", stack), Path.cwd())
        if state_file(state, about.project, stack) is None:
            state.mkdir(parents=True, exist_ok=True)
            _make_stack(program, environment, about, stack)


def _prepare(
    program: str, environment: dict[str, str], state: Path, about: Invocation
) -> list[str]:
    """Makes the stack ready for a run. Returns the names of resources that a killed run was
    changing or deleting.

    The state still has the old values of these resources, so only a refresh finds the difference.
    """
    stack = about.stack or DEFAULT_STACK
    left = [locks.lock_status(lock) for lock in locks.read(state, about.project, stack)]
    path = plain_state_file(state, about.project, stack)
    plain = state_file(state, about.project, stack) in (None, path)
    # If another run may still be writing, an incomplete file is not a damaged one.
    alone = all(status is locks.LockStatus.LEFT_BEHIND for status in left)
    if plain and alone and checkpoint.restore(path, killed=bool(left)):
        # Not on standard output, because a program may read pulumi's JSON there.
        print(
            f"The last run was killed while it wrote the state of {stack}: using the copy.",
            file=sys.stderr,
        )
    if state_file(state, about.project, stack) is None:
        _make_stack(program, environment, about, stack)
        return []
    if about.command not in CHANGING:
        return []
    _release(program, environment, state, about, stack)
    half_changed = _unfinished(state, about.project, stack, _CHANGING)
    # `destroy` also deletes what is half deleted.
    done_again = (*_CREATING, *_CHANGING) if about.command == "destroy" else _CREATING
    _forget_unfinished(program, environment, state, about, stack, done_again)
    return half_changed


def _make_stack(program: str, environment: dict[str, str], about: Invocation, stack: str) -> None:
    configuration = about.directory / f"Pulumi.{stack}.yaml"
    if not configuration.is_file():
        raise ToolchainError(
            f"there is no stack {stack} and no {configuration.name}: make one with "
            f"`{hint('new-lab', name=stack)}`, or name a different lab, as in "
            f"`{hint('up', stack='school')}`"
        )
    before = configuration.read_bytes()
    _call(program, environment, about, "stack", "init", stack)
    # The secrets belong to the salt in the lab's file. Pulumi writes a salt into a file without
    # one.
    if b"encryptionsalt" in before and configuration.read_bytes() != before:
        configuration.write_bytes(before)


def _release(
    program: str, environment: dict[str, str], state: Path, about: Invocation, stack: str
) -> None:
    found = [(lock, locks.lock_status(lock)) for lock in locks.read(state, about.project, stack)]
    for lock, status in found:
        if status is not locks.LockStatus.LEFT_BEHIND:
            # Whether a process on another computer still runs, nobody can see from here.
            dead = f"; if it ended long ago, run `pulumi cancel {stack}`"
            raise ToolchainError(
                f"another command is changing the lab {stack} (process {lock.pid} of "
                f"{lock.user}@{lock.host}, since {lock.since[:19]}). Wait until that command "
                f"ends, then run yours again{dead if status is locks.LockStatus.ELSEWHERE else ''}"
            )
    if found:
        names = ", ".join(str(lock.pid) for lock, _ in found)
        print(f"The last run (process {names}) was killed: removing its lock on {stack}.")
        _call(program, environment, about, "cancel", "--yes", "--stack", stack)


def _forget_unfinished(
    program: str,
    environment: dict[str, str],
    state: Path,
    about: Invocation,
    stack: str,
    kinds: Collection[str],
) -> None:
    """Removes creations of these `kinds` that a killed run did not finish. Otherwise, Pulumi warns
    of them forever.

    The next run makes the resources again. We export the state and import it again, which reaches
    no phone.
    """
    unfinished = _unfinished(state, about.project, stack, kinds)
    if not unfinished:
        return
    print(f"The last run was interrupted in {', '.join(unfinished)}: doing this again.")
    exported = _call(program, environment, about, "stack", "export", "--stack", stack)
    _call(program, environment, about, "stack", "import", "--stack", stack, given=exported)


def _latest(state: Path, project: str, stack: str) -> dict[str, Any]:
    """The stack's deployment; empty if it is missing or compressed."""
    path = state_file(state, project, stack)
    if path is None or path.suffix != ".json":
        return {}
    return json.loads(path.read_text(encoding="utf-8")).get("checkpoint", {}).get("latest") or {}


def _unfinished(state: Path, project: str, stack: str, kinds: Collection[str]) -> list[str]:
    latest = _latest(state, project, stack)
    return [
        operation["resource"]["urn"].rsplit("::", 1)[-1]
        for operation in latest.get("pending_operations") or []
        if operation.get("type") in kinds
    ]


def _refreshed(
    program: str, environment: dict[str, str], about: Invocation, arguments: Sequence[str]
) -> bool:
    """Reads the phones, and prints nothing about unchanged resources. Returns false if that failed.

    The following `up` shows the differences in its plan. It also reads again, and prints an error,
    if this has failed.
    """
    file = value_of(arguments, "--config-file")
    process = subprocess.Popen(
        [
            *(program, "--non-interactive", "refresh", "--yes", "--skip-preview"),
            *("--stack", about.stack or DEFAULT_STACK),
            *(["--config-file", file] if file else []),
        ],
        cwd=about.directory,
        env=environment,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.DEVNULL,
        stderr=subprocess.DEVNULL,
    )
    try:
        return process.wait() == 0
    except KeyboardInterrupt:
        # Pulumi got the signal, too, and ends by itself.
        process.wait()
        raise


def _call(
    program: str,
    environment: dict[str, str],
    about: Invocation,
    *arguments: str,
    given: str | None = None,
) -> str:
    """The output of a short pulumi command; raises `ToolchainError` with its error."""
    done = subprocess.run(
        [program, "--non-interactive", *arguments],
        cwd=about.directory,
        env=environment,
        input=given if given is not None else "",
        capture_output=True,
        text=True,
        check=False,
    )
    if done.returncode != 0:
        reason = " ".join((done.stderr or done.stdout).split())
        raise ToolchainError(f"pulumi {' '.join(arguments[:2])} failed: {reason}")
    return done.stdout
