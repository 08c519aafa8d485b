"""Refuses a `down` that would delete volumes which the user's own program no longer gives up.

Only a preview can tell what the program's ``cleanup`` says now.
"""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.plan import events, preview
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
from components.project.own_program import is_own_program
from components.project.saved_state import of_type


def refuse_removal(stack: PulumiStack) -> None:
    """Raises OperationError if the last `up` had ``volumes`` in a Phone's ``cleanup``, and the
    program now lacks that word, or fails before it has declared that Phone."""
    contacts = of_type(stack.resources(), "Contact")
    recorded = sum("volumes" in contact["outputs"]["cleanup"] for contact in contacts)
    if not recorded or not is_own_program():
        return
    engine_events, _, status = preview.events_of(stack.name, (), {})
    in_code = [
        step.new["cleanup"]
        for step in events.steps(engine_events)
        if step.type == "Contact" and step.new and "volumes" in step.old.get("cleanup", ())
    ]
    refusal = 'nothing was removed, because the last `up` had "volumes" in a Phone\'s cleanup, and'
    if any("volumes" not in words for words in in_code):
        raise OperationError(
            f"{refusal} the program no longer has. To keep the volumes, first run "
            f"`{hint('up', stack=stack.name)}`"
        )
    # A later failure, such as a stack's missing variable, says nothing about the volumes.
    if status and len(in_code) < recorded:
        raise OperationError(
            f"{refusal} the program now fails, as `{hint('preview', stack=stack.name)}` shows. "
            "Correct it; or, to delete the lab with its volumes, run `pulumi destroy`"
        )
