import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.terminal.printing import say
from components.project.hints import DEFAULT_STACK
from components.project.layout import current_layout


@command(Section.APPLICATIONS)
@click.argument("word", nargs=-1)
@options.stack
def run(word: tuple[str, ...], stack: str) -> None:
    """Find applications in the catalogue.

    Without WORD, it lists the recommended ones.
    """
    from cloudlet.operations.catalogue.search import search

    # A search needs no lab, but a misspelled lab must not fall back to the default catalogue.
    lab = prepare.stack(stack, check=stack != DEFAULT_STACK, install=False, secrets=False)
    say("\n".join(search(lab, " ".join(word), current_layout().root)))
