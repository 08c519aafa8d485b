from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.DATA)
@click.option("--file", type=options.FILE, help="The new file. Default: one in backups/.")
@options.volumes
@options.yes
@options.stack
def run(file: Path | None, volumes: str, yes: bool, stack: str) -> None:
    """Save the lab and its volumes in one encrypted file.

    This is one backup, made now. The setting `cloudlet:backup` is something else: with it, the
    phones make scheduled copies of volumes.
    """
    from cloudlet.operations.backup.archive import refuse_existing
    from cloudlet.operations.backup.backup import back_up
    from components.project.sizes import format_size

    if file:
        refuse_existing(file)
    file = back_up(prepare.lab(stack), file, echo, yes=yes, wanted=volumes)
    print(f"wrote {file}, {format_size(file.stat().st_size)}")
