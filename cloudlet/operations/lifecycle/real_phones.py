"""Finds real phones in the state of a lab whose file has simulated ones.

`down` removes what the state has. A user may have added a real phone to ``dev``, or git may have
put the shipped file back, or a shared backend may have another lab of that name.
"""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
from components.project.selection import SIMULATED_NETWORKS, is_simulated
from components.state.phones import DeployedCondition


def is_disposable(stack: PulumiStack) -> bool:
    """Returns whether this is the simulated lab, and its state has no real phone."""
    return is_simulated(stack.name) and not _real_addresses(stack)


def refuse_clean(stack: PulumiStack) -> None:
    """Raises OperationError if the lab's state has a real phone."""
    if addresses := _real_addresses(stack):
        raise OperationError(
            f"nothing was removed, because the lab {stack.name} has real phones "
            f"({', '.join(addresses)}). To remove it, first run `{hint('down', stack=stack.name)}`"
        )


def _real_addresses(stack: PulumiStack) -> list[str]:
    conditions = DeployedCondition.all(stack.resources())
    addresses = (condition.address or "an encrypted address" for condition in conditions)
    return [address for address in addresses if not address.startswith(SIMULATED_NETWORKS)]
