"""What a daily command such as `ps` needs: a way to each phone, and the last `up`."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from components.remote.ssh import Host

from .labs import open_without_secrets
from .pulumi_cli import PulumiStack
from .recorded import RecordedState


@dataclass(frozen=True, kw_only=True)
class LabHosts:
    """``hosts`` has every phone of the lab's file; ``managers`` is never empty."""

    hosts: Mapping[str, Host]
    managers: Sequence[Host]
    recorded: RecordedState


def open_hosts(stack: PulumiStack) -> LabHosts:
    """Reaches no phone. Raises the errors of :func:`labs.open_lab`."""
    lab, known = open_without_secrets(stack)
    return LabHosts(hosts=lab.hosts, managers=lab.managers, recorded=known)
