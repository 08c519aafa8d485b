import sys

import click

from cloudlet.cli import completers, prepare
from cloudlet.cli.root import Section, command
from cloudlet.operations.configuration import use
from cloudlet.terminal.printing import say


@command(Section.LAB)
@click.argument("name", default="", shell_complete=completers.labs)
def run(name: str) -> None:
    """Select the lab for all commands in this folder.

    Without NAME, it lists the labs. The name `dev` ends the selection.
    """
    prepare.folder()
    say(use.select(name) if name else "\n".join(use.listing()))
    if warning := use.override_warning():
        say(warning, file=sys.stderr)
