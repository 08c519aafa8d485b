import click

from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.toolchain.layout import current_layout


@command(Section.APPLICATIONS)
@click.argument("word", nargs=-1)
@options.stack
def run(word: tuple[str, ...], stack: str) -> None:
    """Find applications in the catalogue.

    Without WORD, it lists the recommended ones.
    """
    from cloudlet.operations.catalogue.search import search

    lab = prepare.stack(stack, check=False, install=False)
    print("\n".join(search(lab, " ".join(word), current_layout().root)))
