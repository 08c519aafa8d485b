import click

from cloudlet.cli import options, stopping
from cloudlet.cli.root import Section, command


@command(Section.APPLICATIONS)
@click.argument("app", callback=options.not_empty("a stack", app="miniflux"))
@options.yes
@options.verbose
@options.stack
def run(app: str, yes: bool, verbose: bool, stack: str) -> int:
    """Mark a stack as stopped in the lab's file, and deploy it."""
    return stopping.set_and_deploy(stack, app, stopped=True, yes=yes, verbose=verbose)
