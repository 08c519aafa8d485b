from cloudlet.cli import prepare
from cloudlet.cli.root import Section, command


@command(Section.TOOLS)
def run() -> None:
    """Install Pulumi and its plugins, if they are missing."""
    prepare.folder()
    prepare.pulumi()
