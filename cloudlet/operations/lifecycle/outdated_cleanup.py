"""Lets `down` delete only the volumes that the user's own program still gives up.

Only a preview can tell what the program's ``cleanup`` says now.
"""

import os

from cloudlet.operations.errors import OperationError
from cloudlet.operations.plan import events, preview
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project import run_options
from components.project.hints import hint
from components.project.own_program import is_own_program
from components.state.phones import DeployedPhone


def confirm(stack: PulumiStack) -> None:
    """Tells this process and its children which Phones have ``volumes`` in their ``cleanup``, both
    in the last `up` and in the program.

    Raises:
        OperationError: the program fails before it has declared each such Phone of the last `up`.
    """
    recorded = sum("volumes" in phone.cleanup for phone in DeployedPhone.all(stack.resources()))
    if not recorded or not is_own_program():
        return
    engine_events, _, status = preview.events_of(stack.name, (), {})
    in_code = {
        step.parent[1]: step.new["cleanup"]
        for step in events.steps(engine_events)
        if step.type == "Contact" and step.new and "volumes" in step.old.get("cleanup", ())
    }
    # A later failure, such as a stack's missing variable, says nothing about the volumes.
    if status and len(in_code) < recorded:
        raise OperationError(
            'nothing was removed, because the last `up` had "volumes" in a Phone\'s cleanup, and '
            f"the program now fails, as `{hint('preview', stack=stack.name)}` shows. Correct it; "
            "or, to delete the lab and keep its volumes, run `pulumi destroy`"
        )
    confirmed = (phone for phone, words in in_code.items() if "volumes" in words)
    os.environ[run_options.CLEANUP] = " ".join([*run_options.cleaned(), *confirmed])
