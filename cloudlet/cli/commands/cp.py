import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo


@command(Section.DATA)
@click.argument("source", type=click.Path(readable=False))
@click.argument("target", type=click.Path(readable=False))
@options.phone_option("The phone, if several have their own data in the volume.")
@click.option(
    "--at",
    metavar="TIME",
    help="Copy out of the last scheduled backup up to 2026-12-01T08:00, or 3d ago.",
)
@options.yes
@options.stack
def run(source: str, target: str, phone: str, at: str | None, yes: bool, stack: str) -> None:
    """Copy a file or a folder into a volume, or out of it.

    SOURCE or TARGET is VOLUME:PATH. A folder's content goes into the folder TARGET. The command
    asks before it replaces a file, and stops the volume's services for that if one of them can
    write to it. A replaced database is kept under a new name.
    """
    from cloudlet.operations.files.arguments import parse

    request = parse(source, target)

    from cloudlet.operations.files.copying import copy_files
    from cloudlet.operations.files.from_backup import copy_from_backup

    lab = prepare.lab(stack, phone=phone)
    if at is None:
        copy_files(lab, request, phone, echo, yes=yes)
    else:
        copy_from_backup(lab, request, at, phone, echo, yes=yes)
