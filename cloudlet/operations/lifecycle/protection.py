"""Refuses to remove a lab in which a resource has Pulumi's option ``protect``.

Without a preview, `pulumi destroy` notices the protection only after it has removed other
resources.
"""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
from components.state.records import Record


def refuse_removal(stack: PulumiStack) -> None:
    """Raises OperationError if the lab's state has a protected resource."""
    protected = {one.urn: one for one in Record.all(stack.resources()) if one.is_protected}
    # Children inherit the option, so the user has written it only on the topmost resource.
    topmost = (one for one in protected.values() if not one.is_child_of(protected))
    names = [f'{one.noun}("{one.resource_name}")' for one in topmost]
    if names:
        raise OperationError(
            f"nothing was removed, because the lab {stack.name} has protected resources: "
            f"{', '.join(names)}. To remove the lab, first write protect=False in their "
            f"pulumi.ResourceOptions, and run `{hint('up', stack=stack.name)}`"
        )
