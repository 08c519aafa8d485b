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
    program now lacks that word or cannot be previewed."""
    contacts = of_type(stack.resources(), "Contact")
    if not is_own_program() or not any(
        "volumes" in contact["outputs"]["cleanup"] for contact in contacts
    ):
        return
    found, _, status = preview.events_of(stack.name, (), {})
    refusal = 'nothing was removed, because the last `up` had "volumes" in a Phone\'s cleanup, and'
    if status:
        raise OperationError(
            f"{refusal} the program now fails, as `{hint('preview', stack=stack.name)}` shows. "
            "Correct it; or, to delete the lab with its volumes, run `pulumi destroy`"
        )
    for step in events.steps(found):
        if step.type != "Contact" or not step.new:
            continue
        if "volumes" in step.old.get("cleanup", ()) and "volumes" not in step.new["cleanup"]:
            raise OperationError(
                f"{refusal} the program no longer has. To keep the volumes, first run "
                f"`{hint('up', stack=stack.name)}`"
            )
