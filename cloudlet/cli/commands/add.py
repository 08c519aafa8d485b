from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.toolchain.layout import here

_FOLDER = options.not_empty("a folder", app="apps/notes")


@command(Section.APPLICATIONS)
@click.argument("app", nargs=-1, required=True, type=click.Path(readable=False), callback=_FOLDER)
@click.option("--name", default="", help="The stack's name. Default: the folder's.")
@options.stack
def run(app: tuple[str, ...], name: str, stack: str) -> None:
    """Check a compose folder or its files, and add it to the lab."""
    from cloudlet.operations.configuration.add import add

    add(prepare.stack(stack), [*map(Path, app)], name, here().root, echo)
