from cloudlet import lifecycle
from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command
from components.project.hints import DEFAULT_STACK


@command(Section.LAB)
@options.stack
def run(stack: str) -> int:
    """Start the lab, or change it, as its file says."""
    prepare.stack(stack, create=stack == DEFAULT_STACK)
    return lifecycle.up(stack)
