from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command


@command(Section.DATA)
@options.stack
def run(stack: str) -> None:
    """List volumes with their phones, sizes, services and copies."""
    from cloudlet.operations.volumes import homes

    print(homes.listing(prepare.lab(stack)))
