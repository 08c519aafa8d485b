"""Adds to the record what a command finds before or after its runs of Pulumi."""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from cloudlet.operations.configuration import lock
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.lifecycle import stored_keys
from cloudlet.operations.pulumi_cli import PulumiStack
from components.base.errors import CloudletError
from components.dynamic import recording
from components.history import store
from components.history.record import Result
from components.names import proxy
from components.project import run_log
from components.remote.ssh import Host
from components.state.swarms import DeployedRollCall

_TOLD = (Result.FAILED, Result.REFUSED, Result.ROLLED_BACK)


def add_failure(stack: PulumiStack, result: Result) -> None:
    """Records that the present files have not been deployed, unless a run of Pulumi has said so."""
    stack.start_log()
    hosts, source = _keepers(stack), recording.current_source(stack.name)
    last = store.read_majority(hosts).last
    if not (last and last.source == source and last.result in _TOLD):
        store.add(hosts, result, source, changed=False)


def correct_held_back(lab: DeployedLab) -> None:
    """Records the versions that the lock file now skips. They may change without an `up`. A
    failure does not fail the command, and the next `up` makes up for it."""
    with suppress(CloudletError):
        locks = lock.load(lab.stack, lab.configured)
        images = locks.held_back([*lab.configured.stacks, *proxy.STACKS])
        held_back = {name: run_log.redacted(text) for name, text in images.items()}
        hosts = _keepers(lab.stack)
        known = store.read_majority(hosts)
        last = known.last
        if last and last.result is not Result.UNFINISHED and known.held_back != held_back:
            store.write(hosts, replace(last, held_back=held_back, version=last.version + 1), known)


def _keepers(stack: PulumiStack) -> Sequence[Host]:
    """Returns the managers from the state, because the refused edit may be that of the phones."""
    stored_keys.use_own_key(stack)
    roll_calls = DeployedRollCall.all(stack.resources())
    return [Host.from_inputs(login) for roll_call in roll_calls for login in roll_call.keepers]
