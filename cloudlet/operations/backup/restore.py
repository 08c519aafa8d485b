"""Opens a backup file, and restores the lab's own files; then volumes, or the whole lost lab."""

from collections.abc import Callable
from dataclasses import replace
from functools import cache, partial
from pathlib import Path

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import (
    DeployedLab,
    as_declared,
    of_lost_program,
    open_lab,
)
from cloudlet.operations.prompts import passphrase
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.operations.updates import from_backup, running_lab
from cloudlet.operations.volumes import mounted
from components.project.hints import hint
from components.state import state_edits

from . import archive, lost_lab, project_restore, restore_plan, volume_restore
from .archive import OpenedBackup
from .inspection import inspect_lab, with_host_keys


def open_backup(file: Path) -> OpenedBackup:
    """Asks for the passphrase, and checks the whole file. Raises OperationError."""
    secret = cache(partial(passphrase, "of the backup"))
    backup = restore_plan.with_defining_stacks(archive.read(file, secret))
    return OpenedBackup(file=file, backup=backup, secret=secret())


def restore_folder(
    stack: PulumiStack,
    opened: OpenedBackup,
    echo: Callable[[str], None],
    *,
    yes: bool,
    wanted: str = "",
) -> None:
    """Restores the lab's own files, which needs neither Pulumi nor a phone. If the lab's file
    exists and ``wanted`` names volumes, it writes nothing. Raises OperationError."""
    file, backup = opened.file, opened.backup
    if backup.stack != stack.name and not (wanted and stack.file.exists()):
        raise OperationError(
            f"{file} is a backup of the lab {backup.stack}, not of {stack.name}. "
            f"`{hint('restore', file=str(file), stack=backup.stack)}` restores that lab. If "
            f"{stack.name} runs, name the volumes or stacks that it shall get: "
            f"`{hint('restore', file=str(file), volumes='…', stack=stack.name)}`"
        )
    if not (wanted and stack.file.exists()):
        project_restore.restore_files(backup, ROOT, stack.file, echo, yes=yes)
    else:
        project_restore.report_incomplete(backup, ROOT, echo, wanted)


def restore(
    stack: PulumiStack,
    opened: OpenedBackup,
    echo: Callable[[str], None],
    *,
    yes: bool,
    wanted: str = "",
    with_images: running_lab.Deploy | None = None,
) -> None:
    """Restores the lab after :func:`restore_folder`, with confirmation. Safe to repeat.

    ``wanted`` names stacks and volumes; in a running lab, nothing else is restored. If the function
    ``with_images`` is given, it runs `up` to give those stacks the backup's image versions, too.

    Raises:
        OperationError: the lab still runs and ``wanted`` is empty, or the user declined.
        PhoneError: the swarm cannot be restored on its manager.
    """
    backup = opened.backup
    if backup.stack == stack.name:
        lab = of_lost_program(stack, backup.state) or open_lab(stack)
        # Use the backup's host keys, because a newer key may belong to another phone.
        lab = replace(lab, hosts=with_host_keys(lab.hosts, state_edits.host_keys(backup.state)))
        remains = inspect_lab(lab, backup)
        if not (remains.alive and remains.known):
            lost_lab.restore(
                lab, opened, remains, wanted, echo, with_images=bool(with_images), yes=yes
            )
            return
        if not wanted:
            raise OperationError(
                "the lab still runs, so nothing was restored; "
                f"`{hint('status', stack=backup.stack)}` shows the lab. To restore only "
                "volumes, name them or their stacks: "
                f"`{hint('restore', file=str(opened.file), volumes='…')}`"
            )
    _into_running(as_declared(open_lab(stack)), opened, wanted, echo, with_images, yes=yes)


def _into_running(
    lab: DeployedLab,
    opened: OpenedBackup,
    wanted: str,
    echo: Callable[[str], None],
    with_images: running_lab.Deploy | None,
    *,
    yes: bool,
) -> None:
    file, backup, secret = opened.file, opened.backup, opened.secret
    known = {volume.name: volume.stack for volume in backup.volumes}
    names = mounted.select_volumes(wanted, known)
    stacks = sorted({known[name] for name in names})
    if with_images and stacks:
        for name in stacks:
            with running_lab.locked(lab, name, with_images, echo) as app:
                from_backup.restore_with_images(app, backup, file, secret, names, yes=yes)
    else:
        notes = from_backup.offer(backup, file, stacks, from_backup.running_now(lab), runs=True)
        volume_restore.replace_running(
            lab, backup, file, secret, wanted, echo, yes=yes, notes=notes
        )
