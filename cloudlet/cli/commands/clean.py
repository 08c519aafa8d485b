from cloudlet import lifecycle
from cloudlet.cli import prepare
from cloudlet.cli.root import Section, command
from cloudlet.toolchain.layout import here
from components.project.hints import DEFAULT_STACK


@command(Section.TOOLS)
def run() -> int:
    """Remove the dev lab and all that cloudlet installed here."""
    prepare.stack(DEFAULT_STACK, check=False, install=lifecycle.has_state(here()))
    return lifecycle.clean(here())
