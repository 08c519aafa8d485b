"""Gives the Pulumi program the saved state of its own Pulumi stack."""

import os
from collections.abc import Callable
from functools import partial

import pulumi

from components.pulumi_compat import is_inline, is_mocked
from components.run import shared
from components.state import saved_state
from components.state.phones import DeployedPhone
from components.state.records import Saved
from components.state.saved_state import UnreadableStateError


class _Warned(set[str]):
    """The Pulumi stacks whose inline program has warned that it lacks the state."""


def reader() -> Callable[[], Saved]:
    """Returns :func:`saved_state.resources` for this program, which any thread may then call. It
    raises pulumi.RunError if the state cannot be read."""
    if is_mocked():
        return tuple
    stack = pulumi.get_stack()
    # The Automation API passes a workspace's variables to the engine, but not to an inline program.
    if is_inline() and "PULUMI_BACKEND_URL" not in os.environ and if_readable() is None:
        if stack not in shared(_Warned):
            shared(_Warned).add(stack)
            pulumi.warn(
                "this inline program cannot read its Pulumi state, so it plans as on a new "
                "computer; set PULUMI_BACKEND_URL in os.environ, and run it in its work_dir"
            )
        return tuple
    return partial(_read, stack, pulumi.get_organization())


def _read(stack: str, organization: str) -> Saved:
    try:
        return saved_state.resources(stack, organization)
    except UnreadableStateError as error:
        raise pulumi.RunError(str(error)) from None


def if_readable(*, decrypt: bool = False) -> Saved | None:
    """Returns the state's resources; None if they are unknown. Decryption fails, for example, if
    the user typed the passphrase at Pulumi's own prompt."""
    if is_mocked():
        return None
    try:
        return saved_state.resources(pulumi.get_stack(), pulumi.get_organization(), decrypt=decrypt)
    except UnreadableStateError:
        return None


def is_first_up() -> bool:
    """Returns whether the state is known to have no phone. Only then may steps overlap that
    otherwise wait for each other: no phone needs a repair first, and no recorded dependency is
    dropped, which Pulumi would still follow for a resource that ``--target`` leaves out."""
    saved = if_readable()
    return saved is not None and not DeployedPhone.all(saved)
