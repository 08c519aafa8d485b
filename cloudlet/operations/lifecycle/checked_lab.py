"""Finds the phones that `up` checks at its end.

After a successful `up`, Pulumi's state agrees with the configuration, and is much quicker to read.
"""

import os
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.operations.recorded import RecordedState
from components.project.own_program import is_own_program
from components.remote.ssh import Host
from components.state.records import Saved, current
from components.state.stacks import StackComponent
from components.state.swarms import DeployedMember, DeployedSwarm
lazy from cloudlet.operations import labs


@dataclass(frozen=True, kw_only=True)
class CheckedLab:
    """A swarm's phones by their names, and what `up` has just deployed on them."""

    hosts: Mapping[str, Host]
    managers: Sequence[Host]
    recorded: RecordedState


def read(stack: PulumiStack, state: RecordedState) -> CheckedLab:
    """Returns the lab that `up` has just deployed. Raises OperationError."""
    saved = current(state.resources)
    if _needs_configuration(saved):
        lab = labs.open_without_secrets(stack, state)
        return CheckedLab(hosts=lab.hosts, managers=lab.managers, recorded=state)

    hosts: dict[str, Host] = {}
    managers: list[Host] = []
    for member in DeployedMember.all(saved):
        host = _host_of(member)
        hosts[host.name] = host
        if member.role == "manager":
            managers.append(host)
    return CheckedLab(hosts=hosts, managers=managers, recorded=state)


def _needs_configuration(saved: Saved) -> bool:
    members = DeployedMember.all(saved)
    if not members or len(DeployedSwarm.all(saved)) != 1:
        return True
    if any(member.is_encrypted for member in members):
        return True
    # The advice for a service depends on whether the lab's file declares its stack.
    return not is_own_program() and any(stack.source for stack in StackComponent.all(saved))


def _host_of(member: DeployedMember) -> Host:
    host = Host.from_inputs(member.login)
    key_file = ROOT / os.path.expanduser(host.key_file)  # noqa: PTH111  never raises
    return replace(host, key_file=str(key_file))
