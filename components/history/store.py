"""Reads and writes the record of deployments. Like the stamp, it is a file on each manager.

A write waits for a majority of the managers, and so does a read that is to be trusted. Each write
gives a phone the whole record, so one that was off, or is new, catches up.
"""

import secrets
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from components.base.quorum import majority
from components.remote import logins
from components.remote.parallel import Answers, gather
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError

from .origin import admin
from .record import Deployment, History, Result, Source

READ_TIMEOUT_SECONDS = 6.0
WRITE_TIMEOUT_SECONDS = 15.0
_SCRIPT = "deployments.sh"


@dataclass(frozen=True, kw_only=True)
class RecordReading:
    """The record as the managers have it. ``doubt`` says why it may lack the last runs."""

    history: History
    doubt: str = ""


def read(hosts: Sequence[Host]) -> RecordReading:
    """Asks all ``hosts``, because a run with ``--target`` knows only some of the managers."""
    answers = gather({host.name: partial(_read, host) for host in hosts}, READ_TIMEOUT_SECONDS)
    copies = _copies(answers)
    silent = ", ".join(host.name for host in hosts if host.name not in copies)
    doubt = f"the record of deployments cannot be read on {silent}"
    is_certain = len(copies) >= majority(len(hosts))
    return RecordReading(history=History.merged(copies.values()), doubt="" if is_certain else doubt)


def write(
    hosts: Sequence[Host], run: Deployment, known: History, seconds: float = WRITE_TIMEOUT_SECONDS
) -> bool:
    """Adds ``run`` and the ``known`` runs to each phone's copy, and returns whether one has it."""
    history = History.merged([History([*known.runs, run])])
    return bool(_ask_majority(partial(_write, history), hosts, seconds))


def add(hosts: Sequence[Host], result: Result, source: Source, *, changed: bool) -> None:
    """Records what a command has done without a run of Pulumi."""
    known = read_majority(hosts)
    run = Deployment(id=new_id(), admin=admin(), source=source, result=result, changed=changed)
    write(hosts, as_newest(run, known), known)


def new_id() -> str:
    """Returns the id of a new entry."""
    return secrets.token_hex(6)


def read_majority(hosts: Sequence[Host]) -> History:
    """Returns the record for a run, which must not wait for a manager that is off."""
    return History.merged(_ask_majority(_read, hosts, WRITE_TIMEOUT_SECONDS).values())


def as_newest(run: Deployment, known: History) -> Deployment:
    """Gives ``run`` its time. The clocks of two computers may differ."""
    return replace(run, time=max(int(time.time()), known.last.time + 1 if known.last else 0))


def _ask_majority(
    job: Callable[[Host], History], hosts: Sequence[Host], seconds: float
) -> dict[str, History]:
    jobs = {host.name: partial(job, host) for host in hosts}
    return _copies(gather(jobs, seconds, lambda got: len(_copies(got)) >= majority(len(jobs))))


def _copies(answers: Answers[str, History]) -> dict[str, History]:
    return {name: copy for name, copy in answers.items() if not isinstance(copy, PhoneError)}


def _read(host: Host) -> History:
    with logins.connect(host) as session:
        return History.parse(run_script(session, _SCRIPT, "read"))


def _write(history: History, host: Host) -> History:
    merged = History.merged([_read(host), history])
    with logins.connect(host) as session:
        run_script(session, _SCRIPT, "write", settings={"RECORD": merged.text()})
    return merged
