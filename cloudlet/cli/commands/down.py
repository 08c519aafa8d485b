from cloudlet import lifecycle
from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from cloudlet.toolchain.layout import here


@command(Section.LAB)
@options.stack
def run(stack: str) -> int:
    """Remove what `up` made, simulated phones too."""
    prepare.stack(stack, install=lifecycle.has_state(here()))
    return lifecycle.down(here(), stack)
