"""Connects to the first reachable manager: the ``ProxyCommand`` of the docker provider's ssh.

``python3 components/dial.py SWARM USER KEYFILE HOST,PORT,HOSTKEY…`` connects its stdin and stdout
to the SSH server of a manager. It uses the first phone that presents its HOSTKEY and manages the
swarm with the id SWARM. So the provider, which has only one address, works even if one phone is
off, demoted or removed.

ssh starts this script for every connection. So it needs only the standard library of any Python 3,
and caches for some seconds which manager responded.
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

CONNECT_TIMEOUT_SECONDS = 5.0
# A slow phone needs this long. The other managers are probed in parallel meanwhile.
PROBE_TIMEOUT_SECONDS = 45.0
LOGIN_TIMEOUT_SECONDS = 15.0
BANNER_TIMEOUT_SECONDS = 20.0
BUSY_TIMEOUT_SECONDS = 10.0
_REFUSALS = (b"Exceeded MaxStartups", b"Not allowed at this time")
# Also probe the next manager if the previous one has not responded within this time.
NEXT_PROBE_SECONDS = 1.0
# How often an idle connection checks whether :func:`forget` was called.
EPOCH_POLL_SECONDS = 1.0
ELECTION_SECONDS = 20.0
# During a run, managers change only if cloudlet changes them, or if one fails; the next connection
# detects that.
MANAGER_CACHE_SECONDS = 20.0
INFO_FORMAT = "{{.Swarm.ControlAvailable}} {{with .Swarm.Cluster}}{{.ID}}{{end}}"
# After the quorum was lost, fail without a new probe for this long.
LEADERLESS_CACHE_SECONDS = 10.0
LEADERLESS = "has no leader"
NO_ANSWER = "no manager of the swarm answers"
MAJORITY_LOST = "the swarm has lost the majority of its managers"
# `project.hints` decides in the same way, but this file cannot import it when ssh starts it.
_MAKE = (Path(__file__).resolve().parents[1] / "Makefile").is_file()
QUORUM_NEXT_STEPS = (
    "Start the managers that are off. If that is impossible, "
    f"`{'make recover PHONE=…' if _MAKE else 'cloudlet recover …'}` lets one manager continue "
    "alone"
)


def forget(swarm: str) -> None:
    """Invalidates the swarm's cached manager and open connections, in all of the user's processes.

    Call it after a manager became a worker: open connections to that phone still work, but Swarm
    refuses their requests.
    """
    with contextlib.suppress(OSError):
        (_cache_folder() / f"{swarm}.epoch").write_text(str(time.time_ns()), encoding="ascii")


def main(swarm: str, user: str, key_file: str, managers: Sequence[str]) -> None:
    """Relays stdin and stdout to a reachable manager's SSH server, until one side closes."""
    epoch = _epoch(swarm)
    if Path(link := key_link(key_file, *place_of(managers[0]))).exists():
        key_file = link
    connection = _connect_to_cached(swarm, managers) or _find_manager(
        swarm, user, key_file, managers
    )
    _relay(connection, lambda: _epoch(swarm) == epoch)


def no_answer(reasons: Iterable[str], *, leaderless: bool) -> str:
    """Returns the message that no manager is usable, with next steps if the quorum is lost."""
    why = "; ".join(reasons)
    return f"{MAJORITY_LOST}: {why}. {QUORUM_NEXT_STEPS}" if leaderless else f"{NO_ANSWER}: {why}"


def entry(host: str, port: int, host_key: str) -> str:
    """Formats a manager as this script's ``HOST,PORT,HOSTKEY``; the key begins with its type."""
    return f"{host},{port},{host_key.split()[1]}"


def place_of(manager: str) -> tuple[str, int]:
    """Returns the host and the port of ``HOST,PORT,HOSTKEY``."""
    host, port, _ = manager.split(",")
    return host, int(port)


def key_link(key_file: str, host: str, port: int) -> str:
    """Returns where a project links to this computer's key for a phone, if that key is not at the
    path ``key_file`` that Pulumi's state has."""
    digest = hashlib.sha256(f"{key_file} {host} {port}".encode()).hexdigest()[:16]
    return f".cloudlet/keys/{digest}"


def _connect(manager: str) -> socket.socket:
    """Opens a TCP connection that sshd accepts; raises OSError.

    sshd refuses some connections while ten others log in (MaxStartups). On a computer with eight
    cores, the provider opens 32 in parallel.
    """
    deadline = time.monotonic() + BUSY_TIMEOUT_SECONDS
    while time.monotonic() < deadline:
        connection = socket.create_connection(place_of(manager), CONNECT_TIMEOUT_SECONDS)
        connection.settimeout(BANNER_TIMEOUT_SECONDS)
        with contextlib.suppress(ConnectionResetError):
            greeting = connection.recv(255, socket.MSG_PEEK)
            if greeting and not greeting.startswith(_REFUSALS):
                return connection
        connection.close()
        time.sleep(0.2)
    raise ConnectionRefusedError


def _connect_to_cached(swarm: str, managers: Sequence[str]) -> socket.socket | None:
    manager = _read_cache(swarm, managers, "manager", MANAGER_CACHE_SECONDS)
    if manager in managers:
        with contextlib.suppress(OSError):
            return _connect(manager)
    return None


def _find_manager(swarm: str, user: str, key_file: str, managers: Sequence[str]) -> socket.socket:
    """Probes the phones, and returns a connection to the first one that manages the swarm.

    Raises:
        SystemExit: no phone does; the message has each phone's error.
    """
    with _probe_lock(swarm):
        # Another process may have found a manager while this one waited.
        remembered = _connect_to_cached(swarm, managers)
        if remembered:
            return remembered
        lost = _read_cache(swarm, managers, "lost", LEADERLESS_CACHE_SECONDS)
        if lost:
            sys.exit(lost)
        deadline = time.monotonic() + ELECTION_SECONDS
        while True:
            epoch = _epoch(swarm)
            manager, reasons = _probe_all(swarm, user, key_file, managers)
            if manager:
                with contextlib.suppress(OSError):
                    connection = _connect(manager)
                    _write_cache(swarm, managers, "manager", epoch, manager)
                    return connection
            leaderless = any(reason.endswith(LEADERLESS) for reason in reasons)
            if time.monotonic() > deadline or not leaderless:
                why = no_answer(reasons, leaderless=leaderless)
                if leaderless:
                    _write_cache(swarm, managers, "lost", epoch, why)
                sys.exit(why)
            time.sleep(1)


def _probe_all(
    swarm: str, user: str, key_file: str, managers: Sequence[str]
) -> tuple[str | None, list[str]]:
    probes: dict[Future[str], str] = {}
    reasons: list[str] = []

    def collect(seconds: float | None) -> str | None:
        done, _ = wait(set(probes), timeout=seconds, return_when=FIRST_COMPLETED)
        for future in [future for future in probes if future in done]:
            manager = probes.pop(future)
            if not future.result():
                return manager
            reasons.append(f"{':'.join(manager.split(',')[:2])}: {future.result()}")
        return None

    pool = ThreadPoolExecutor(len(managers))
    try:
        for manager in managers:
            probes[pool.submit(_probe, swarm, user, key_file, manager)] = manager
            found = collect(NEXT_PROBE_SECONDS)
            if found:
                return found, reasons
        while probes:
            found = collect(None)
            if found:
                return found, reasons
        return None, reasons
    finally:
        pool.shutdown(wait=False)


def _probe(swarm: str, user: str, key_file: str, manager: str) -> str:
    """Returns why this phone cannot be used as a manager; empty if it can."""
    host, port, key = manager.split(",")
    command = ["ssh", "-l", user, "-p", port]
    for option in ssh_options(key_file, [key]):
        command += ["-o", option]
    command += ["-o", f"ConnectTimeout={LOGIN_TIMEOUT_SECONDS:.0f}", "-T", "--", host]
    command.append(shlex.join(["docker", "info", "--format", INFO_FORMAT]))
    try:
        done = subprocess.run(
            command,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=PROBE_TIMEOUT_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        return f"no answer within {PROBE_TIMEOUT_SECONDS:.0f} s"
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
    """Returns options for ``ssh`` that allow only this identity and these host keys.

    ``host_keys`` are ed25519 keys in Base64. A command prints them for ssh, which avoids a
    temporary file (OpenSSH 8.5 and newer). ssh replaces %H by the hostname.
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
    """Escapes a path for ssh's options. It adds quotes only if needed, so that the options already
    stored in a Pulumi state do not change."""
    text = path.replace("%", "%%").replace("\\", "\\\\").replace('"', '\\"')
    return f'"{text}"' if any(char in text for char in " \t'\"#=") else text


def _relay(connection: socket.socket, is_current: Callable[[], bool]) -> None:
    """Relays data between stdin, stdout and the manager, until the manager closes the connection,
    or the connection is idle and ``is_current`` returns false."""
    connection.settimeout(None)
    # By default, TCP delays each small message until the previous one is acknowledged.
    connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    ends = [0, connection]
    while True:
        ready, _, _ = select.select(ends, [], [], EPOCH_POLL_SECONDS)
        if not ready and not is_current():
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


def _cache_folder() -> Path:
    """Returns the cache folder, which only this user can read and write.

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


def _cache_file(swarm: str, managers: Sequence[str], kind: str) -> Path:
    digest = hashlib.sha256("\n".join(managers).encode()).hexdigest()[:16]
    return _cache_folder() / f"{swarm}.{digest}.{kind}"


def _write_cache(swarm: str, managers: Sequence[str], kind: str, epoch: str, text: str) -> None:
    with contextlib.suppress(OSError):
        memo = _cache_file(swarm, managers, kind)
        fresh = memo.with_name(f"{memo.name}.{os.getpid()}")
        fresh.write_text(f"{time.time()}\n{epoch}\n{text}", encoding="utf-8")
        fresh.replace(memo)


def _read_cache(swarm: str, managers: Sequence[str], kind: str, seconds: float) -> str:
    with contextlib.suppress(OSError, ValueError):
        memo = _cache_file(swarm, managers, kind).read_text(encoding="utf-8")
        since, epoch, text = memo.split("\n", 2)
        if epoch == _epoch(swarm) and 0 <= time.time() - float(since) < seconds:
            return text
    return ""


def _epoch(swarm: str) -> str:
    try:
        return (_cache_folder() / f"{swarm}.epoch").read_text(encoding="ascii")
    except OSError:
        return ""


@contextlib.contextmanager
def _probe_lock(swarm: str) -> Generator[None]:
    """Holds a file lock, so that one process looks for a manager while others await its result."""
    with contextlib.ExitStack() as held:
        with contextlib.suppress(OSError):
            lock = held.enter_context(
                (_cache_folder() / f"{swarm}.lock").open("w", encoding="ascii")
            )
            fcntl.flock(lock, fcntl.LOCK_EX)
        yield


if __name__ == "__main__":
    with contextlib.suppress(ConnectionError, KeyboardInterrupt):
        main(sys.argv[1], sys.argv[2], sys.argv[3], sys.argv[4:])
