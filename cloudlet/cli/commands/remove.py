import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
from components.project.layout import current_layout
lazy from cloudlet.operations.configuration.remove import remove


@command(Section.APPLICATIONS)
@click.argument("app", callback=options.not_empty("a stack", app="miniflux"))
@options.stack
def run(app: str, stack: str) -> None:
    """Remove a stack and its hostnames from the lab's file."""
    remove(prepare.stack(stack), app, current_layout().root, echo)
