from pathlib import Path

import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
from components.project.layout import current_layout

_APP = options.not_empty("an application or a folder", app="miniflux")


@command(Section.APPLICATIONS)
@click.argument("app", nargs=-1, required=True, type=click.Path(readable=False), callback=_APP)
@click.option("--name", default="", help="The stack's name. Default: the application's.")
@options.yes
@options.stack
def run(app: tuple[str, ...], name: str, yes: bool, stack: str) -> None:
    """Add an application from the catalogue or from a folder.

    APP is a name that `search` lists, a folder, or compose files.
    """
    from cloudlet.operations.catalogue.install import install, is_name
    from cloudlet.operations.configuration.add import add

    if len(app) == 1 and is_name(app[0]):
        install(prepare.stack(stack), app[0], name, current_layout().root, echo, yes=yes)
    else:
        add(prepare.stack(stack), [*map(Path, app)], name, current_layout().root, echo, yes=yes)
