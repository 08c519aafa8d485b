"""Refuses an outdated Pulumi state where no ``RollCall`` runs: in a command, or in a destroy."""

from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from typing import Any

from components.project.saved_state import SavedResource, of_type
from components.remote.ssh import Host, PhoneError
from components.run import RunLock, shared

from . import lab_lock
from .revisions import REVISION, Revision


class _Verdict(RunLock):
    is_known = False
    refusal: PhoneError | None = None


def lock_hosts(props: Mapping[str, Any], *, among: Container[str]) -> list[Host]:
    """Returns the phones named in ``among`` that store the lock file against concurrent runs."""
    return [Host.from_inputs(props["phones"][name]) for name in props["keepers"] if name in among]


def refuse(saved: Iterable[SavedResource], backend: str = "") -> None:
    """Locks the lab against other runs. Raises PhoneError if one of them has the lock, or if the
    lab has a change that these resources lack."""
    for hosts, revision in _roll_calls(saved):
        lab_lock.refuse_old_state(revision.unknown(lab_lock.acquire(hosts, backend)))


def keepers(saved: Iterable[SavedResource]) -> list[Host]:
    """Returns the phones on which the last run has locked the lab."""
    return [host for hosts, _ in _roll_calls(saved) for host in hosts]


def _roll_calls(saved: Iterable[SavedResource]) -> Iterator[tuple[list[Host], Revision]]:
    for inputs in (roll_call["inputs"] for roll_call in of_type(saved, "RollCall")):
        if isinstance(inputs.get(REVISION), dict):
            yield lock_hosts(inputs, among=inputs["phones"]), Revision.from_inputs(inputs[REVISION])


def before_delete(read_state: Callable[[], Iterable[SavedResource]]) -> None:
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
