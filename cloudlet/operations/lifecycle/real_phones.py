"""Finds real phones in the state of a lab whose file has simulated ones.

`down` removes what the state has. A user may have added a real phone to ``dev``, or git may have
put the shipped file back, or a shared backend may have another lab of that name.
"""

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
from components.project.selection import SIMULATED_NETWORKS, is_simulated
from components.state.saved_state import of_type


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
    addresses: list[str] = []
    for condition in of_type(stack.resources(), "Condition"):
        address = condition["inputs"]["address"]
        if not isinstance(address, str):
            addresses.append("an encrypted address")
        elif not address.startswith(SIMULATED_NETWORKS):
            addresses.append(address)
    return addresses
