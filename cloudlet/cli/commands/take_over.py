from cloudlet import lifecycle
from cloudlet.cli import options, prepare
from cloudlet.cli.root import Section, command, echo
lazy from cloudlet.operations.lifecycle.take_over import allow_other_labs_phones, forget_state


@command(Section.LAB)
@options.yes
@options.stack
def run(yes: bool, stack: str) -> int:
    """Rebuild the Pulumi state from the running lab, then run `up`.

    If every manager has a new address, as with a new router, the command also creates a new swarm.
    The lab keeps its volumes, hostnames and root certificate.
    """
    lab = prepare.lab(stack)
    allow_other_labs_phones(lab, echo, yes=yes)
    forget_state(lab, echo, yes=yes)
    prepare.deployment(lab.stack)
    return lifecycle.up(stack, yes=yes)
