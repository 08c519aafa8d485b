from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command


@command(Section.DATA)
@options.stack
def run(stack: str) -> None:
    """List each copy of each volume, with its phone, size and age."""
    from cloudlet.operations.volumes.listing import listing

    print(listing(prepare.lab(stack)))
