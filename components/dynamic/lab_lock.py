"""Lets only one Pulumi run at a time change a lab, and only if its Pulumi state is up to date.

Pulumi locks its state, but two admins may each have a separate state. So the managers store a lock,
held until the run's process ends, and a stamp (who last changed the lab and when, see
:mod:`.revisions`). Both are files, because Docker may be down.
"""

import hashlib
import os
import secrets
import socket
import time
from collections.abc import Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from queue import Empty, SimpleQueue
from threading import Lock, Thread

lazy import paramiko

from components.base.polling import Deadline
from components.base.quorum import majority
from components.history.origin import admin, printable
from components.project.folder import lab_folder
from components.project.hints import hint
from components.pulumi_compat import engine_address
from components.remote import logins, shell
from components.remote.ssh import Host, OtherLabError, PhoneError
from components.run import shared

from .revisions import Revision, Stamp, newest

# At most this many phones store the lock and the record of the last change.
MAX_LOCK_HOSTS = 5
RENEW_SECONDS = 5.0
EXPIRY_SECONDS = 30
REPLY_TIMEOUT_SECONDS = 15.0
_BOOT_ID = Path("/proc/sys/kernel/random/boot_id")


class LabBusyError(PhoneError):
    """A different run has the lab's lock."""


@dataclass(frozen=True, kw_only=True)
class _LockReply:
    """A phone's reply to a lock request. ``holder`` is set if a different run has the lock."""

    stamp: Stamp | None = None
    holder: str = ""


_Replies = SimpleQueue[_LockReply | OtherLabError | None]


class _RunStamp:
    """This run's stamp (who changed the lab, when), and SSH channels to phones that lack it."""

    def __init__(self) -> None:
        self.stamp: Stamp | None = None
        self.began = int(time.time())
        self.unstamped: list[paramiko.Channel] = []
        self.mutex = Lock()


def new_id() -> str:
    """Returns a random id for a run, or for a new Pulumi state (its lineage id)."""
    return secrets.token_hex(6)


def acquire(hosts: Sequence[Host], backend: str = "") -> list[Stamp]:
    """Locks the lab against other runs; returns each phone's record of who last changed the lab.

    It waits only for a majority of ``hosts``, because two runs cannot both lock a majority.
    Unreachable phones are no error: this run may be the one that repairs them. ``backend`` is the
    Pulumi backend's URL, which identifies the run's state. It defaults to ``PULUMI_BACKEND_URL``.

    Raises:
        LabBusyError: a different run has the lock.
        OtherLabError: most of the phones that answer belong to a different lab.
    """
    hosts = hosts[:MAX_LOCK_HOSTS]
    coming: _Replies = SimpleQueue()
    place = _state_fingerprint(backend or os.environ.get("PULUMI_BACKEND_URL", ""))
    for host in hosts:
        Thread(target=_hold_lock, args=(host, place, coming), daemon=True).start()
    answers: list[_LockReply] = []
    taken: list[OtherLabError] = []
    deadline = Deadline(REPLY_TIMEOUT_SECONDS)
    with suppress(Empty):
        for _ in hosts:
            answer = coming.get(timeout=deadline.remaining)
            if isinstance(answer, OtherLabError):
                taken.append(answer)
            elif answer:
                answers.append(answer)
            if len(answers) >= majority(len(hosts)):
                break
    if len(taken) > len(answers):
        raise taken[0]
    if holder := next((answer.holder for answer in answers if answer.holder), ""):
        raise LabBusyError(
            f"{holder} is changing this lab right now, so this run stops. Wait until that command "
            f"ends, then run yours again. If that computer is off, its lock ends within "
            f"{EXPIRY_SECONDS} s"
        )
    return [answer.stamp for answer in answers if answer.stamp]


def refuse_old_state(last: Stamp | None) -> None:
    """Raises PhoneError if ``last`` is set: a change to the lab that the Pulumi state missed."""
    if last is not None:
        raise PhoneError(
            f"{last.who} changed this lab at {last.when}, and your state does not know that "
            "change. This run stops, because it could undo that work. Get the newest files of the "
            f"lab, as with `git pull`. Then run `{hint('take-over')}`, which makes a new state "
            "from the running lab"
        )


def begin(revision: Revision, stamps: Sequence[Stamp]) -> None:
    """Prepares the line (who changes the lab, and when) that :func:`stamp` writes to managers."""
    last = newest(stamps)
    # The clocks of two computers may differ.
    later = max(int(time.time()), revision.time + 1, last.time + 1 if last else 0)
    shared(_RunStamp).stamp = Stamp(
        time=later, id=revision.runs[-1], lineage=revision.lineage, who=admin()
    )


def lineage() -> str:
    """Returns the random id that identifies this run's Pulumi state; empty in a preview."""
    stamp = shared(_RunStamp).stamp
    return stamp.lineage if stamp else ""


def run_time() -> int:
    """Returns this run's Unix time. After a roll call, it is later than that of each run before."""
    run = shared(_RunStamp)
    return run.stamp.time if run.stamp else run.began


def stamp() -> None:
    """Records on the managers, once, that this run changes the lab. Call it before each change."""
    run = shared(_RunStamp)
    with run.mutex:
        if run.stamp is None:
            return
        channels, run.unstamped = run.unstamped, []
        for channel in channels:
            with suppress(OSError, EOFError):
                channel.sendall(f"{run.stamp.line()}\n".encode())
        for channel in channels:
            with suppress(OSError, EOFError):
                _read_line(channel)


def _hold_lock(host: Host, place: str, answers: _Replies) -> None:
    """Acquires the lab's lock file on one phone, and keeps renewing it. Puts the phone's reply into
    ``answers``, or ``None`` if the phone does not reply."""
    script = shell.script("lab_lock.sh")
    command = shell.command_for_data(script, place, admin(), str(EXPIRY_SECONDS))
    word = ""
    with suppress(PhoneError, OSError, EOFError), ExitStack() as opened:
        try:
            session = opened.enter_context(logins.connect(host))
        except OtherLabError as error:
            answers.put(error)
            return
        channel = session.open_channel(command)
        channel.settimeout(REPLY_TIMEOUT_SECONDS)
        channel.sendall(script.encode())
        word, _, rest = _read_line(channel).partition(" ")
        if word == "busy":
            answers.put(_LockReply(holder=printable(rest)))
        elif word == "held":
            channel.settimeout(logins.PING_TIMEOUT_SECONDS)
            run = shared(_RunStamp)
            with run.mutex:
                run.unstamped.append(channel)
            last = Stamp.parse(rest)
            answers.put(_LockReply(stamp=last and replace(last, who=printable(last.who))))
            _renew(channel)
        channel.close()
    if word not in ("busy", "held"):
        answers.put(None)


def _renew(channel: paramiko.Channel) -> None:
    while True:
        time.sleep(RENEW_SECONDS)
        if has_engine_ended():
            return
        channel.sendall(b"\n")


def has_engine_ended() -> bool:
    """Returns whether Pulumi's engine has exited. A plugin outlives an engine that was killed."""
    host, _, port = engine_address().partition(":")
    if not host:
        return False
    try:
        socket.create_connection((host, int(port)), RENEW_SECONDS).close()
    except OSError as error:
        return isinstance(error, ConnectionRefusedError)
    return False


def _read_line(channel: paramiko.Channel) -> str:
    return str(channel.makefile("rb").readline(1000), "utf-8", "replace").strip()


def _state_fingerprint(backend: str) -> str:
    """Returns an id that is equal for all runs with the same Pulumi state on this computer. The
    hostname alone is not enough, because two laptops may share it."""
    boot = _BOOT_ID.read_text("ascii") if _BOOT_ID.exists() else ""
    parts = [socket.gethostname(), boot, str(lab_folder()), backend]
    return hashlib.sha256(repr(parts).encode()).hexdigest()[:12]
