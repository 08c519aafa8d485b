from pathlib import Path

import click

from cloudlet.cli import app_argument, options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.errors import OperationError
from components.project.hints import hint, option_hint
from components.project.program_terms import by_form


@command(Section.DATA)
@app_argument.argument
@click.option("--file", type=options.FILE, help="The new file. Default: one in backups/.")
@options.volumes
@click.option("--keys", is_flag=True, help="Only print the phones' SSH keys for an SFTP server.")
@options.yes
@options.stack
def run(
    app: tuple[str, ...], file: Path | None, volumes: str, keys: bool, yes: bool, stack: str
) -> None:
    """Save the lab and its volumes in one encrypted file.

    APP limits the volumes to those of a stack.

    This is one backup, made now. The setting `cloudlet:backup` is something else: with it, the
    phones make scheduled backups of volumes.
    """
    from cloudlet.operations.backup.archive import refuse_existing
    from cloudlet.operations.backup.backup import back_up
    from cloudlet.operations.services import foreign_lookup
    from components.base.sizes import format_size

    volumes = app_argument.volumes(app, volumes)
    if keys:
        if file or volumes:
            raise OperationError(f"{option_hint('keys')} makes no backup; write no other option")
        print(_public_keys(stack))
        return
    if file:
        refuse_existing(file)
    lab = prepare.lab(stack)
    file = back_up(lab, file, echo, yes=yes, wanted=volumes)
    for line in foreign_lookup.warnings(lab.stack):
        echo(line)
    print(f"wrote {file}, {format_size(file.stat().st_size)}")


def _public_keys(stack: str) -> str:
    from cloudlet.operations.labs import configured
    from components.storage.backups.scheduled_backups import public_keys

    lab = configured(prepare.stack(stack))
    if lab.backup is None or lab.backup.password is None:
        set_password = hint("secret", set="backupPassword")
        step = by_form(
            lab=f"write it under cloudlet:backup.to, and run `{set_password}`",
            program="only deploy() supports one",
        )
        raise OperationError(f"the phones need keys only to back up to an SFTP server; {step}")
    return public_keys(lab.backup.password.get_secret_value(), [*lab.phones])
