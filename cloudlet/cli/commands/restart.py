from cloudlet.cli import daily_options, options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.services.restart import restart


@command(Section.APPLICATIONS)
@daily_options.service(daily_options.services_and_stacks)
@options.stack
def run(service: str, stack: str) -> None:
    """Replace the tasks of a service or stack, and wait for them."""
    restart(prepare.reach(stack), service, echo)
