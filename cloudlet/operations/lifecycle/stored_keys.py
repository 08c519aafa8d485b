"""Keeps admins' SSH keys out of Pulumi's state, and tells a run where this computer's key is.

Releases up to 0.10.0 stored the key in the encrypted ``connection`` of each phone's commands. `up`
replaces that input only on the phones that it reaches, and a backup may be older than that `up`.
"""

import copy
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project import stack_settings
from components.remote import key_links
from components.remote.shell import AS_ROOT
from components.state.saved_state import UnreadableStateError

# The plugin requires a host. It never connects to this one: a deletion runs nothing, and an update
# uses the new inputs.
_NO_CONNECTION = {"host": "removed.invalid"}


def without_keys(state: Mapping[str, Any]) -> dict[str, Any]:
    """Returns the state without the connections that may have a key. Needs no passphrase."""
    changed = copy.deepcopy(dict(state))
    for command in _old_commands(changed):
        for part in filter(None, (command["inputs"], command.get("outputs"))):
            part["connection"] = dict(_NO_CONNECTION)
    return changed


def remove(stack: PulumiStack) -> None:
    """Removes the keys from the lab's state. Call it before `up`, which reports any problem."""
    with suppress(OperationError, UnreadableStateError):
        # Before the read, because a run that ends just after it would lose its last write.
        if stack.is_locked():
            return
        state = stack.read_state()
        # An import would erase the signs from which `up` recovers an interrupted run.
        if not state["deployment"].get("pending_operations") and any(_old_commands(state)):
            stack.replace_state(without_keys(state))


def use_own_key(stack: PulumiStack) -> None:
    """Makes a refresh or destroy log in with the key that the lab's file names on this computer."""
    match stack_settings.read(stack.file):
        case {"cloudlet:ssh": {"privateKeyFile": str(key_file)}, "cloudlet:phones": {**listed}}:
            with suppress(OperationError, UnreadableStateError):
                phones = [*key_links.stored_phones(stack.resources())]
                # A program may have further phones, with keys of their own.
                paths = {phone["key_file"] for phone in phones if phone["name"] in listed}
                key_links.use_for_all(key_file, (one for one in phones if one["key_file"] in paths))
        case _:
            pass


def _old_commands(state: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    deployment = state.get("deployment", {})
    pending = (operation["resource"] for operation in deployment.get("pending_operations") or ())
    for resource in (*(deployment.get("resources") or ()), *pending):
        inputs = resource.get("inputs", {})
        if (
            _is_setup_command(resource)
            # cloudlet's commands have `update` since they log in through an agent.
            and inputs.keys().isdisjoint({"update", "delete"})
            and inputs.get("connection") != _NO_CONNECTION
        ):
            yield resource


def _is_setup_command(resource: Mapping[str, Any]) -> bool:
    """Returns False for a command of the user's own program, even below a ``Phone``."""
    parent, _, phone = resource.get("parent", "").rpartition("::")
    if resource["type"] != "command:remote:Command" or not parent.endswith("cloudlet:index:Phone"):
        return False
    line = resource["inputs"].get("create", "")
    # A secret address makes the whole line secret. Early releases ran some scripts without root.
    is_own_line = not isinstance(line, str) or line.startswith((AS_ROOT, "sh -s --"))
    return is_own_line and resource["urn"].rpartition("::")[2].startswith(f"{phone}-")
