"""The reader of Pulumi's state, for commands, the program and the providers.

A state exists, is missing, or cannot be read. The last case is always an error, because without
its records a running lab looks like a new one.

The engine's function ``readStackResourceOutputs`` would not do: it returns no inputs, and a
provider cannot call it.
"""

import gzip
import json
import os
import subprocess
import zlib
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from threading import Lock
from typing import Any

from components.base.errors import CloudletError
from components.base.processes import capture
from components.project import run_options
from components.run import shared

from . import migration
from .records import Record, Saved, current

# What `pulumi stack export` prints. Its key `deployment` always has a dictionary.
State = dict[str, Any]

# The organization of every stack outside of Pulumi Cloud. Older backends refuse it in a name.
NO_ORGANIZATION = "organization"
_TIMEOUT_SECONDS = 120
# During a run, the engine may be replacing the state just when it is read.
_ATTEMPTS_IN_RUN = 3


class UnreadableStateError(CloudletError):
    """Pulumi's state may exist, but could not be read."""

    def __init__(self, stack: str, reason: object) -> None:
        super().__init__(
            f"cannot read the Pulumi state of the lab {stack}: {str(reason).rstrip('.')}. Repeat "
            "the command when `pulumi stack export` works"
        )


def read(
    stack: str, file: Path | None, export: Callable[[], subprocess.CompletedProcess[str]]
) -> State | None:
    """Returns a Pulumi stack's state; None only if the backend says that it has no such stack.

    ``export`` runs `pulumi stack export`. That takes 0.4 s, so a local ``file`` is tried first.

    Raises:
        UnreadableStateError: the state could not be read.
    """
    if file and (state := from_file(file)):
        return state
    try:
        done = export()
        if not done.returncode:
            exported = json.loads(done.stdout)
            exported["deployment"] = exported["deployment"] or {}
            # Pulumi takes any JSON without a checkpoint, such as {}, for a new stack.
            is_sound = not file or file.suffix == ".zst" or from_file(file)
            if is_sound or exported["deployment"].get("resources"):
                return exported
            done.stderr = "its file has no checkpoint"
    except RecursionError:
        raise UnreadableStateError(stack, "its JSON is nested too deeply") from None
    except (OSError, subprocess.SubprocessError, ValueError, KeyError, TypeError) as error:
        raise UnreadableStateError(stack, error) from None
    if "no stack named" in done.stderr and not file:
        return None
    reason = " ".join(done.stderr.split()).split("error: ", 1)[-1]
    if file:
        reason += f". If {file} is damaged for good, move it away, and `up` builds a new state"
    raise UnreadableStateError(stack, reason or f"pulumi ended with status {done.returncode}")


def resources_in(state: Mapping[str, Any]) -> Saved:
    """Returns the resources of a whole state, such as a backup's, in today's form."""
    return migration.resources(state.get("deployment", {}).get("resources") or ())


def pending(state: Mapping[str, Any]) -> list[tuple[str, Record]]:
    """Returns what a run has begun and not ended, such as ``creating``, each with its resource."""
    operations: Sequence[Any] = state.get("deployment", {}).get("pending_operations") or ()
    return [(operation["type"], Record(operation["resource"])) for operation in operations]


def from_file(file: Path) -> State | None:
    """Returns the state in a local backend's file; None if only Pulumi may be able to read it."""
    wrong_json = (ValueError, KeyError, TypeError, AttributeError, RecursionError)
    with suppress(OSError, EOFError, zlib.error, *wrong_json):
        content = file.read_bytes()
        saved = json.loads(gzip.decompress(content) if file.suffix == ".gz" else content)
        saved["deployment"] = saved.pop("checkpoint").get("latest") or {}
        return saved
    return None


class _FirstReads:
    def __init__(self) -> None:
        self.results: dict[tuple[str, bool], Saved | UnreadableStateError] = {}
        self.mutex = Lock()


def resources(stack: str, organization: str = "", *, decrypt: bool = False) -> Saved:
    """Returns the resources of the Pulumi stack whose run this is, as of the first call. So all
    resources decide on the same facts, while the run changes the state.

    Raises:
        UnreadableStateError: the state could not be read.
    """
    name = _full_name(stack, organization)
    first = shared(_FirstReads)
    with first.mutex:
        if (name, decrypt) not in first.results:
            first.results[name, decrypt] = _read_in_run(name, decrypt=decrypt)
        result = first.results[name, decrypt]
    if isinstance(result, UnreadableStateError):
        raise result
    return result


def resources_now(stack: str, organization: str) -> Saved:
    """Like :func:`resources`, but with the changes that the run has made so far."""
    result = _read_in_run(_full_name(stack, organization), decrypt=False)
    if isinstance(result, UnreadableStateError):
        raise result
    return result


def _full_name(stack: str, organization: str) -> str:
    return stack if organization in ("", NO_ORGANIZATION) else f"{organization}/{stack}"


def _read_in_run(stack: str, *, decrypt: bool) -> Saved | UnreadableStateError:
    file = Path(run_options.current().state_file)
    # A program may start Pulumi for a second stack.
    is_usable = file.name.rpartition(".json")[0] == stack and not decrypt
    command = ("pulumi", "stack", "export", "--non-interactive", "--stack", stack)
    command += ("--show-secrets",) * decrypt
    # The user may have started Pulumi by its full path.
    path = [*os.get_exec_path(), f"{Path.home()}/.pulumi/bin"]
    environment = os.environ | {"PULUMI_SKIP_UPDATE_CHECK": "true", "PATH": os.pathsep.join(path)}
    export = partial(capture, command, env=environment, timeout=_TIMEOUT_SECONDS)
    failure = UnreadableStateError(stack, "the backend in PULUMI_BACKEND_URL has no such stack")
    for _ in range(_ATTEMPTS_IN_RUN):
        try:
            if state := read(stack, file if is_usable else None, export):
                return current(resources_in(state))
        except UnreadableStateError as error:
            failure = error
    return failure
