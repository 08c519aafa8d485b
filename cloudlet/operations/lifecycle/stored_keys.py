"""Keeps admins' SSH keys out of Pulumi's state, and tells a run where this computer's key is."""

from contextlib import suppress

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project import stack_settings
from components.remote import key_links
from components.state import ssh_keys, swarms
from components.state.saved_state import UnreadableStateError, pending


def remove(stack: PulumiStack) -> None:
    """Removes the keys from the lab's state. Call it before `up`, which reports any problem."""
    with suppress(OperationError, UnreadableStateError):
        # Before the read, because a run that ends just after it would lose its last write.
        if stack.is_locked():
            return
        state = stack.read_state()
        # An import would erase the signs from which `up` recovers an interrupted run.
        if not pending(state) and ssh_keys.has_keys(state):
            stack.replace_state(ssh_keys.without_keys(state))


def use_own_key(stack: PulumiStack) -> None:
    """Makes a refresh or destroy log in with the key that this computer's settings name."""
    match stack_settings.setting(stack.file, "ssh"), stack_settings.setting(stack.file, "phones"):
        case {"privateKeyFile": str(key_file)}, {**listed}:
            with suppress(OperationError, UnreadableStateError):
                phones = swarms.logins(stack.resources())
                # A program may have further phones, with keys of their own.
                paths = {phone["key_file"] for phone in phones if phone["name"] in listed}
                key_links.use_for_all(key_file, (one for one in phones if one["key_file"] in paths))
        case _:
            pass
