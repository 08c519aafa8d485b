"""Connects to the first manager that answers: the ``ProxyCommand`` of the docker provider's ssh.

``python3 components/dial.py SWARM USER KEYFILE HOST,PORT,HOSTKEY…`` connects its standard input and
output to the SSH server of a manager. It uses the first one that shows the recorded host key and
manages the swarm with that id. So the provider, which knows only one address, works even if one
phone is off, demoted or gone.

It starts for every connection. So it needs only the standard library of any Python 3, and remembers
for some seconds which manager answered.
"""

from __future__ import annotations

import contextlib
import fcntl
import hashlib
import os
import select
import shlex
import socket
import stat
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Generator, Iterable, Sequence
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from pathlib import Path

CONNECT_SECONDS = 5.0
# A slow phone needs this time. It delays no other manager, who is asked meanwhile.
CHECK_SECONDS = 45.0
LOGIN_SECONDS = 15.0
GREETING_SECONDS = 20.0
BUSY_SECONDS = 10.0
_REFUSALS = (b"Exceeded MaxStartups", b"Not allowed at this time")
# Ask the next manager if this one has been silent for so long.
PATIENCE_SECONDS = 1.0
# How often a connection checks that its manager is still one.
LOOK_SECONDS = 1.0
ELECTION_SECONDS = 20.0
# During a run, managers change only if cloudlet changes them, or if one dies; the next connection
# notices that.
FRESH_SECONDS = 20.0
QUESTION = "{{.Swarm.ControlAvailable}} {{with .Swarm.Cluster}}{{.ID}}{{end}}"
# Do not ask again during this time after the majority was lost.
LOST_SECONDS = 10.0
LEADERLESS = "has no leader"
NO_ANSWER = "no manager of the swarm answers"
MAJORITY_LOST = "the swarm has lost the majority of its managers"
# `project.hints` decides in the same way, but this file cannot import it when ssh starts it.
_MAKE = (Path(__file__).resolve().parents[1] / "Makefile").is_file()
WAYS_OUT = (
    "Start the managers that are off. If that is impossible, "
    f"`{'make recover PHONE=…' if _MAKE else 'cloudlet recover …'}` lets one manager continue "
    "alone"
)


def forget(swarm: str) -> None:
    """Makes all connections of this user look for a manager again.

    Call it after a manager became a worker: open connections to that phone still work, but Swarm
    refuses their requests.
    """
    with contextlib.suppress(OSError):
        (_folder() / f"{swarm}.epoch").write_text(str(time.time_ns()), encoding="ascii")


def main(swarm: str, user: str, key_file: str, managers: Sequence[str]) -> None:
    """Connects a manager to standard input and output, until one side ends."""
    epoch = _epoch(swarm)
    connection = _remembered(swarm, managers) or _found(swarm, user, key_file, managers)
    _join(connection, lambda: _epoch(swarm) == epoch)


def no_answer(reasons: Iterable[str], *, leaderless: bool) -> str:
    """The reasons why no manager answers, and what to do if the majority is lost."""
    why = "; ".join(reasons)
    return f"{MAJORITY_LOST}: {why}. {WAYS_OUT}" if leaderless else f"{NO_ANSWER}: {why}"


def entry(host: str, port: int, host_key: str) -> str:
    """``HOST,PORT,HOSTKEY``. ``host_key`` begins with its type."""
    return f"{host},{port},{host_key.split()[1]}"


def place_of(manager: str) -> tuple[str, int]:
    """Host and port of ``HOST,PORT,HOSTKEY``."""
    host, port, _ = manager.split(",")
    return host, int(port)


def _connect(manager: str) -> socket.socket:
    """A connection that sshd accepts; raises OSError.

    sshd refuses some connections while ten others log in (MaxStartups). On a computer with eight
    cores, the provider opens 32 at once.
    """
    deadline = time.monotonic() + BUSY_SECONDS
    while time.monotonic() < deadline:
        connection = socket.create_connection(place_of(manager), CONNECT_SECONDS)
        connection.settimeout(GREETING_SECONDS)
        with contextlib.suppress(ConnectionResetError):
            greeting = connection.recv(255, socket.MSG_PEEK)
            if greeting and not greeting.startswith(_REFUSALS):
                return connection
        connection.close()
        time.sleep(0.2)
    raise ConnectionRefusedError


def _remembered(swarm: str, managers: Sequence[str]) -> socket.socket | None:
    """A connection to the manager that answered last, if that was a moment ago and it still
    answers."""
    manager = _recall(swarm, managers, "manager", FRESH_SECONDS)
    if manager in managers:
        with contextlib.suppress(OSError):
            return _connect(manager)
    return None


def _found(swarm: str, user: str, key_file: str, managers: Sequence[str]) -> socket.socket:
    """A connection to the first manager that manages the swarm.

    Raises:
        SystemExit: none does; with the reason of each one.
    """
    with _one_at_a_time(swarm):
        # Another process may have found a manager while this one waited.
        remembered = _remembered(swarm, managers)
        if remembered:
            return remembered
        lost = _recall(swarm, managers, "lost", LOST_SECONDS)
        if lost:
            sys.exit(lost)
        deadline = time.monotonic() + ELECTION_SECONDS
        while True:
            epoch = _epoch(swarm)
            manager, reasons = _first(swarm, user, key_file, managers)
            if manager:
                with contextlib.suppress(OSError):
                    connection = _connect(manager)
                    _remember(swarm, managers, "manager", epoch, manager)
                    return connection
            leaderless = any(reason.endswith(LEADERLESS) for reason in reasons)
            if time.monotonic() > deadline or not leaderless:
                why = no_answer(reasons, leaderless=leaderless)
                if leaderless:
                    _remember(swarm, managers, "lost", epoch, why)
                sys.exit(why)
            time.sleep(1)


def _first(
    swarm: str, user: str, key_file: str, managers: Sequence[str]
) -> tuple[str | None, list[str]]:
    """The first manager that manages the swarm, and the reasons of those before it."""
    asked: dict[Future[str], str] = {}
    reasons: list[str] = []

    def answered(seconds: float | None) -> str | None:
        done, _ = wait(set(asked), timeout=seconds, return_when=FIRST_COMPLETED)
        for future in [future for future in asked if future in done]:
            manager = asked.pop(future)
            if not future.result():
                return manager
            reasons.append(f"{':'.join(manager.split(',')[:2])}: {future.result()}")
        return None

    pool = ThreadPoolExecutor(len(managers))
    try:
        for manager in managers:
            asked[pool.submit(_problem, swarm, user, key_file, manager)] = manager
            found = answered(PATIENCE_SECONDS)
            if found:
                return found, reasons
        while asked:
            found = answered(None)
            if found:
                return found, reasons
        return None, reasons
    finally:
        pool.shutdown(wait=False)


def _problem(swarm: str, user: str, key_file: str, manager: str) -> str:
    """Why this phone cannot be used as a manager; empty if it can."""
    host, port, key = manager.split(",")
    command = ["ssh", "-l", user, "-p", port]
    for option in ssh_options(key_file, [key]):
        command += ["-o", option]
    command += ["-o", f"ConnectTimeout={LOGIN_SECONDS:.0f}", "-T", "--", host]
    command.append(shlex.join(["docker", "info", "--format", QUESTION]))
    try:
        done = subprocess.run(
            command,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=CHECK_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return f"no answer within {CHECK_SECONDS:.0f} s"
    except OSError as error:
        return f"cannot start ssh on this computer: {error}"
    manages, _, found = done.stdout.strip().partition(" ")
    if done.returncode != 0:
        return "; ".join(done.stderr.split("\n")).strip("; ") or f"status {done.returncode}"
    if manages != "true":
        return "is not a manager"
    if not found:
        return LEADERLESS
    return "" if found == swarm else f"manages a different swarm ({found})"


def ssh_options(key_file: str, host_keys: Sequence[str]) -> list[str]:
    """Options for the ``ssh`` command: this key, these host keys, and none of the user's own
    settings.

    ``host_keys`` are base64 of ed25519 keys. A command prints them for ssh, so that nobody must
    write a file and delete it later (OpenSSH 8.5 and newer). ssh replaces %H by the host's name.
    """
    lines = " ".join(f'"%H ssh-ed25519 {key}"' for key in host_keys)
    return [
        f"IdentityFile={_quoted(key_file)}",
        "IdentitiesOnly=yes",
        "BatchMode=yes",
        "StrictHostKeyChecking=yes",
        "UserKnownHostsFile=/dev/null",
        "GlobalKnownHostsFile=/dev/null",
        f'KnownHostsCommand=/usr/bin/env printf "%%s\\n" {lines}',
        "ServerAliveInterval=15",
    ]


def _quoted(path: str) -> str:
    """A path in an option of ssh. An ordinary path gets no quotes, because states record it."""
    text = path.replace("%", "%%").replace("\\", "\\\\").replace('"', '\\"')
    return f'"{text}"' if any(char in text for char in " \t'\"#=") else text


def _join(connection: socket.socket, current: Callable[[], bool]) -> None:
    """Copies data in both directions until the manager's side ends. Also ends if no data comes and
    ``current`` is false."""
    connection.settimeout(None)
    # By default, TCP holds each small message back until the one before it is confirmed.
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    ends = [0, connection]
    while True:
        ready, _, _ = select.select(ends, [], [], LOOK_SECONDS)
        if not ready and not current():
            return
        if 0 in ready:
            data = os.read(0, 65536)
            if data:
                connection.sendall(data)
            else:
                ends.remove(0)
                connection.shutdown(socket.SHUT_WR)
        if connection in ready:
            data = connection.recv(65536)
            if not data:
                return
            while data:
                data = data[os.write(1, data) :]


def _folder() -> Path:
    """A folder that only this user can read and write.

    Raises:
        OSError: another user has a folder with this name.
    """
    base = os.environ.get("XDG_RUNTIME_DIR") or tempfile.gettempdir()
    folder = Path(base) / f"cloudlet-{os.getuid()}"
    folder.mkdir(mode=0o700, exist_ok=True)
    found = folder.lstat()
    if (stat.S_IFMT(found.st_mode), found.st_uid) != (stat.S_IFDIR, os.getuid()):
        raise PermissionError(folder)
    if found.st_mode & 0o077:
        raise PermissionError(folder)
    return folder


def _memo(swarm: str, managers: Sequence[str], kind: str) -> Path:
    digest = hashlib.sha256("\n".join(managers).encode()).hexdigest()[:16]
    return _folder() / f"{swarm}.{digest}.{kind}"


def _remember(swarm: str, managers: Sequence[str], kind: str, epoch: str, text: str) -> None:
    with contextlib.suppress(OSError):
        memo = _memo(swarm, managers, kind)
        fresh = memo.with_name(f"{memo.name}.{os.getpid()}")
        fresh.write_text(f"{time.time()}\n{epoch}\n{text}", encoding="utf-8")
        fresh.replace(memo)


def _recall(swarm: str, managers: Sequence[str], kind: str, seconds: float) -> str:
    """The remembered text, if it is newer than ``seconds`` and nobody called :func:`forget` since;
    otherwise empty."""
    with contextlib.suppress(OSError, ValueError):
        memo = _memo(swarm, managers, kind).read_text(encoding="utf-8")
        since, epoch, text = memo.split("\n", 2)
        if epoch == _epoch(swarm) and 0 <= time.time() - float(since) < seconds:
            return text
    return ""


def _epoch(swarm: str) -> str:
    try:
        return (_folder() / f"{swarm}.epoch").read_text(encoding="ascii")
    except OSError:
        return ""


@contextlib.contextmanager
def _one_at_a_time(swarm: str) -> Generator[None]:
    """Lets one process ask, while others that start at the same time wait for its answer."""
    with contextlib.ExitStack() as held:
        with contextlib.suppress(OSError):
            lock = held.enter_context((_folder() / f"{swarm}.lock").open("w", encoding="ascii"))
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


if __name__ == "__main__":
    with contextlib.suppress(ConnectionError, KeyboardInterrupt):
        main(sys.argv[1], sys.argv[2], sys.argv[3], sys.argv[4:])
