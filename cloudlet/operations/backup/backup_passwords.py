"""Keeps generated and replaced values of ``backupPassword`` in the lab's config file, which
outlives both the phones and Pulumi's state."""

import secrets
import sys
from collections.abc import Iterable, Sized
from contextlib import suppress

from cloudlet.operations import passphrase, plain_file
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.terminal.printing import say
from components.project.hints import hint
from components.project.own_program import is_own_program
from components.state.records import Saved
from components.state.saved_state import UnreadableStateError
from components.state.storage import DeployedCopies, DeployedGeneratedPassword, DeployedPasswords
lazy from cloudlet.operations.configuration.lab_edit import LabEdit
lazy from cloudlet.operations.configuration.stack_secrets import add_previous
lazy from cloudlet.operations.labs import DeployedLab, open_lab, own_values
lazy from components.storage.backups import lending

SETTING = "backupPassword"
_PASSWORD_BYTES = 24


def keep(stack: PulumiStack, passwords: Iterable[str]) -> list[str]:
    """Adds the ``passwords`` that the file lacks to ``previousSecrets``. Returns their keys."""
    edit = LabEdit(stack, ROOT)
    kept = [
        str(value)
        for key, value in edit.get("previousSecrets").items()
        if key.rpartition(".")[0] == SETTING
    ]
    known = {value.rstrip("\n") for value in ("", edit.text(SETTING), *kept)}
    wanted = dict.fromkeys(value.rstrip("\n") for value in passwords)
    keys = [add_previous(edit, SETTING, value) for value in wanted if value not in known]
    if keys:
        edit.save()
    return keys


def keep_deployed(stack: PulumiStack) -> None:
    """Keeps each password in Pulumi's state that a repository may have. After `pulumi config set`
    or `git revert`, the file lacks it."""
    if not DeployedCopies.all(stack.resources()) or not _is_set(stack, SETTING):
        return
    try:
        saved = stack.decrypted_resources()
    except UnreadableStateError as error:
        # A backup from before a change of the passphrase must still replace the state.
        if "incorrect passphrase" not in str(error):
            raise
        say(
            "warning: this passphrase does not open Pulumi's state. If the state has a different "
            f"{SETTING} than {stack.file.name}, enter that one with "
            f"`{hint('secret', set=f'previousSecrets.{SETTING}')}`",
            file=sys.stderr,
        )
        return
    for key in keep(stack, _recorded(saved)):
        say(
            f"{stack.file.name}: added previousSecrets.{key}, because some backups may still have "
            "that password; commit the file"
        )


def write_missing(stack: PulumiStack) -> None:
    """Gives a lab of several phones a password in its file. Otherwise each phone must keep the
    generated one, which opens the other phones' backups."""
    written = plain_file.settings(stack.file) or {}
    phones: object = written.get("phones")
    has_several = isinstance(phones, Sized) and len(phones) > 1
    if SETTING in written or not has_several or _is_declined(stack) or passphrase.is_public(stack):
        return
    with stack.changing():
        # A file that lost the password gets the same one again, so that no backup needs new keys.
        is_deployed = DeployedCopies.all(stack.resources())
        deployed = DeployedCopies.all(stack.decrypted_resources()) if is_deployed else []
        password = deployed[0].password if deployed else secrets.token_hex(_PASSWORD_BYTES)
        stack.set_secret(plain_file.NAMESPACE + SETTING, password)
    say(
        f"wrote {SETTING} into {stack.file.name}. Commit this file: without it, a lost phone's "
        "scheduled backups cannot be restored"
    )


def before_up(stack: PulumiStack) -> None:
    """Keeps the passwords if `up` is about to remove the scheduled backups from the state."""
    if _is_set(stack, SETTING) and _is_declined(stack):
        keep_deployed(stack)


def before_down(stack: PulumiStack) -> DeployedLab | None:
    """Keeps all passwords in the lab's file. Returns the lab for :func:`after_down`, if Pulumi will
    leave a password beside the backups although the file has it."""
    saved = stack.resources()
    is_generated = bool(DeployedGeneratedPassword.all(saved))
    # git may have taken a written password out of the file, and no phone has that one.
    if is_generated or DeployedCopies.all(saved):
        write_missing(stack)
    keep_deployed(stack)
    if is_generated and _is_set(stack, SETTING):
        # A mistake in the file must not block the removal.
        with suppress(OperationError):
            return open_lab(stack)
    return None


def after_down(lab: DeployedLab) -> list[str]:
    """Deletes the passwords that the lab's file has from the phones. Returns warnings."""
    failed = lending.take_back(lab.hosts, lab.backup_passwords)
    return [f"warning: {name} may still have {SETTING} beside its backups" for name in failed]


def after_up(stack: PulumiStack) -> None:
    """Keeps the passwords if `up` has not reached all repositories."""
    if _is_set(stack, SETTING) and _has_leftovers(stack.resources()):
        keep_deployed(stack)


def _is_set(stack: PulumiStack, key: str) -> bool:
    if (written := plain_file.settings(stack.file)) is not None:
        return key in written
    return stack.file.is_file() and not is_own_program() and key in own_values(stack)


def generated(stack: PulumiStack) -> str | None:
    """Returns the password that `up` has generated, if the lab has one."""
    if not DeployedGeneratedPassword.all(stack.resources()):
        return None
    return DeployedGeneratedPassword.all(stack.decrypted_resources())[0].password


def _is_declined(stack: PulumiStack) -> bool:
    if (written := plain_file.settings(stack.file)) is not None:
        return written.get("backup") in (False, "false")
    return own_values(stack).get("backup", {}).get("value") == "false"


def _has_leftovers(saved: Saved) -> bool:
    return any(record.left for record in DeployedPasswords.all(saved))


def _recorded(saved: Saved) -> list[str]:
    records = (*DeployedPasswords.all(saved), *DeployedCopies.all(saved))
    # Even a complete change misses a destination that is not listed, or a bucket's unknown volumes.
    earlier = (password for record in records for password in record.previous_passwords or ())
    return [*earlier, *(record.password for record in records)]
