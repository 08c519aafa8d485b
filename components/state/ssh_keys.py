"""Removes admins' SSH keys from the state of an older release. Does no I/O.

Releases up to 0.10.0 stored the key in the encrypted ``connection`` of each phone's commands. `up`
replaces that input only on the phones that it reaches, and a backup may be older than that `up`.
"""

import copy
from collections.abc import Iterator, Mapping
from typing import Any

from components.remote.shell import AS_ROOT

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


def has_keys(state: Mapping[str, Any]) -> bool:
    """Returns whether :func:`without_keys` would change the state."""
    return any(_old_commands(state))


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
