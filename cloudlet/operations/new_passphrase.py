"""Encrypts a lab's file and its state with a new passphrase: both, or neither.

Both are converted as copies. The state's import then decides: the new file waits in `.cloudlet`,
so that the next command can complete a change that was killed after this import.
"""

import os
import sys
from pathlib import Path

from cloudlet.lab_file import lab_drafts, lab_writes
from cloudlet.pulumi_run.environment import PASSPHRASES
from cloudlet.pulumi_run.launch import Launch
from components.base import atomic_file
from components.base.slow_hash import slow_hash
from components.project import lab_key
from components.state.saved_state import State

from .errors import OperationError
from .pulumi_cli import ROOT, PulumiStack, salt_of

_WAITING = ".new-passphrase"


def apply(stack: PulumiStack, new: str) -> None:
    """Changes the passphrase, also in this process' environment, which must have the old one."""
    try:
        with stack.changing() as draft:
            lab, old = ("--stack", stack.name), stack.read_state()
            with (
                lab_writes.changing_only(
                    draft, lambda key: key[0] != "config" or key[-1] == "secure"
                ),
                Launch(("stack", *lab), ROOT).cli.on_state(draft, old) as trial,
            ):
                trial.call("stack", "change-secrets-provider", "passphrase", *lab, given=f"{new}\n")
                draft.write_bytes(trial.about.lab_file.read_bytes())
                converted: State = trial.read_state() or {}
            if stack.read_state() != old:
                raise OperationError(f"another command has changed the lab {stack.name}; try again")
            atomic_file.write(_backend_record(stack), _backend_hash(stack), mode=0o600)
            atomic_file.write(_waiting(stack), draft.read_bytes(), mode=0o600)
            os.environ[PASSPHRASES[0]] = new
            stack.replace_state(converted)
    finally:
        complete(stack)


def complete(stack: PulumiStack) -> None:
    """Ends an interrupted change: gives the file the new passphrase if the state has got it."""
    waiting = _waiting(stack)
    if not waiting.exists():
        return
    with stack.changing() as draft:
        # The import may have outlived its command.
        stack.refuse_running()
        salt = lab_key.read(waiting).value
        if salt and lab_key.read(draft).value != salt == salt_of(stack.read_state()):
            told = f"After an interrupted change, the lab {stack.name} has its new passphrase."
            if draft.exists() and stack.file.stat().st_mtime > waiting.stat().st_mtime:
                edited = draft.replace(lab_drafts.path_for(stack.file, ".edited"))
                told += f" Repeat your edits of {stack.file.name} since then; they are in {edited}"
            draft.write_bytes(waiting.read_bytes())
            print(told, file=sys.stderr)
        record = _backend_record(stack)
        is_elsewhere = record.exists() and record.read_bytes() != _backend_hash(stack)
        if is_elsewhere and lab_key.read(draft).value != salt:
            # This state does not show whether the import took place.
            return
    # The copy must outlive the file's replacement, and no other change may begin meanwhile.
    with stack.changing():
        if lab_key.read(waiting).value == salt:
            waiting.unlink(missing_ok=True)
            record.unlink(missing_ok=True)


def interrupted(folder: Path) -> list[str]:
    """Returns the project's labs whose change :func:`complete` has yet to end."""
    pattern = lab_drafts.path_for(folder / "Pulumi.*.yaml", _WAITING)
    return [
        Path(draft.stem).stem.removeprefix("Pulumi.") for draft in pattern.parent.glob(pattern.name)
    ]


def _waiting(stack: PulumiStack) -> Path:
    return lab_drafts.path_for(stack.file, _WAITING)


def _backend_record(stack: PulumiStack) -> Path:
    return lab_drafts.path_for(stack.file, ".backend")


def _backend_hash(stack: PulumiStack) -> bytes:
    # A backend's URL may contain a password.
    return slow_hash(stack.backend().encode(), stack.name, 100_000).encode()
