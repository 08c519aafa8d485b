import click

from cloudlet.cli import names, options, prepare
from cloudlet.cli.root import Section, command

_SERVICE = options.not_empty("a service", service="go_coffee_web")


@command(Section.APPLICATIONS)
@click.argument("service", callback=_SERVICE, shell_complete=names.services)
@options.stack
def run(service: str, stack: str) -> int:
    """Print and follow the log of a service."""
    from cloudlet.operations import logs

    return logs.follow(prepare.lab(stack), service)
