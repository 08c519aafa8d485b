"""Refuses an outdated Pulumi state where no ``RollCall`` runs: in a command, or in a destroy."""

from collections.abc import Callable

from components.remote.ssh import Host, PhoneError
from components.run import RunLock, shared
from components.state.records import Saved
from components.state.swarms import DeployedRollCall

from . import lab_lock
from .revisions import Revision


class _Verdict(RunLock):
    is_known = False
    refusal: PhoneError | None = None


def refuse(saved: Saved, backend: str = "") -> None:
    """Locks the lab against other runs. Raises PhoneError if one of them has the lock, or if the
    lab has a change that these resources lack."""
    for roll_call in DeployedRollCall.all(saved):
        if isinstance(roll_call.revision, dict):
            stamps = lab_lock.acquire([*map(Host.from_inputs, roll_call.keepers)], backend)
            lab_lock.refuse_old_state(Revision.from_inputs(roll_call.revision).unknown(stamps))


def before_delete(read_state: Callable[[], Saved]) -> None:
    """Calls :func:`refuse` once in a run without a roll call. All deletions wait for the result."""
    verdict = shared(_Verdict)
    with verdict:
        if not verdict.is_known and not lab_lock.lineage():
            try:
                refuse(read_state())
            except PhoneError as error:
                verdict.refusal = error
            verdict.is_known = True
    if verdict.refusal:
        raise verdict.refusal
