"""Refuses to remove a lab in which a resource has Pulumi's option ``protect``.

Without a preview, `pulumi destroy` notices the protection only after it has removed other
resources.
"""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.pulumi_run.events import name_of
from components.project.hints import hint


def refuse_removal(stack: PulumiStack) -> None:
    """Raises OperationError if the lab's state has a protected resource."""
    protected = {saved["urn"]: saved for saved in stack.resources() if saved.get("protect")}
    names: list[str] = []
    for urn, resource in protected.items():
        # Children inherit the option, so the user has written it only on the topmost resource.
        if resource.get("parent") not in protected:
            kind = resource["type"].rpartition(":")[2]
            names.append(f'{kind}("{name_of(urn)}")')
    if names:
        raise OperationError(
            f"nothing was removed, because the lab {stack.name} has protected resources: "
            f"{', '.join(names)}. To remove the lab, first write protect=False in their "
            f"pulumi.ResourceOptions, and run `{hint('up', stack=stack.name)}`"
        )
