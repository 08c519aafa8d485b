"""Reads the folders' roles and the images' volumes, so that a command sees the stacks of `up`."""

from functools import partial

from components.config import LabConfig
from components.state.records import Saved
from components.state.saved_state import UnreadableStateError
from components.storage.folders import last_deployment

from .pulumi_cli import PulumiStack


def read(lab: LabConfig) -> last_deployment.LastDeployment:
    """Returns what the last `up` has recorded in Pulumi's state."""
    return of_stack(PulumiStack.named(lab.name), lab)


def of_stack(stack: PulumiStack, lab: LabConfig) -> last_deployment.LastDeployment:
    """Like :func:`read`, for a command that has the lab's Pulumi stack."""
    saved = stack.resources() if lab.all_stacks else ()
    return last_deployment.parse(saved, partial(_decrypted, stack))


def _decrypted(stack: PulumiStack) -> Saved | None:
    try:
        return stack.decrypted_resources()
    except UnreadableStateError:
        return None
