"""Finds the phones that `up` checks at its end.

After a successful `up`, Pulumi's state agrees with the configuration, and is much quicker to read.
"""

import json
import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.operations.recorded import RecordedState
from components.project.own_program import is_own_program
from components.remote.ssh import Host
from components.state.saved_state import SavedResource, of_type


@dataclass(frozen=True, kw_only=True)
class CheckedLab:
    """A swarm's phones by their names, and what `up` has just deployed on them."""

    hosts: Mapping[str, Host]
    managers: Sequence[Host]
    recorded: RecordedState


def read(stack: PulumiStack, state: RecordedState) -> CheckedLab:
    """Returns the lab that `up` has just deployed. Raises OperationError."""
    resources = [resource for resource in state.resources if not resource.get("delete")]
    if _needs_configuration(resources):
        from cloudlet.operations import labs  # noqa: PLC0415  loads slowly

        lab = labs.open_without_secrets(stack, state)
        return CheckedLab(hosts=lab.hosts, managers=lab.managers, recorded=state)

    hosts: dict[str, Host] = {}
    managers: list[Host] = []
    for membership in of_type(resources, "Membership"):
        host = _host_of(membership)
        hosts[host.name] = host
        if membership["inputs"]["role"] == "manager":
            managers.append(host)
    return CheckedLab(hosts=hosts, managers=managers, recorded=state)


def _needs_configuration(resources: Sequence[SavedResource]) -> bool:
    memberships = of_type(resources, "Membership")
    if not memberships or len(of_type(resources, "SwarmInit")) != 1:
        return True
    if any(map(_is_encrypted, memberships)):
        return True
    # The advice for a service depends on whether the lab's file declares its stack.
    return not is_own_program() and any(map(_is_stack_in_code, resources))


def _is_encrypted(membership: SavedResource) -> bool:
    inputs = membership["inputs"]
    return '"ciphertext"' in json.dumps([inputs["phone"], inputs["role"]])


def _is_stack_in_code(resource: SavedResource) -> bool:
    is_stack = resource["type"] == "cloudlet:index:Stack"
    return is_stack and bool(resource.get("outputs", {}).get("source"))


def _host_of(membership: SavedResource) -> Host:
    host = Host.from_inputs(membership["inputs"]["phone"])
    key_file = ROOT / os.path.expanduser(host.key_file)  # noqa: PTH111  never raises
    return replace(host, key_file=str(key_file))
