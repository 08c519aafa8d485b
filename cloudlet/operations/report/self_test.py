"""Runs harmless checks, on a real lab, of features that the docs list as untested."""

import socket
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from ipaddress import ip_address
from urllib.parse import urlsplit

from cloudlet.operations.labs import DeployedLab
from components.remote import streams
from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError

SCRIPT = "self_test.sh"
MEGABYTES = 2
NOT_TRIED = (
    "Not tried, because they may do harm: `docker swarm ca --rotate`. "
    "They need a person: flashing, USB hubs and adapters, sleep by a magnet, browsers."
)


def run(lab: DeployedLab, hosts: Sequence[Host]) -> Iterator[str]:
    """Runs the self-test, and yields a line per check. ``hosts`` are the phones that run Docker."""
    managers = [host for host in hosts if host in lab.managers]
    if not managers:
        yield "No manager runs Docker, so cloudlet tried nothing."
        return
    try:
        # One phone after the other, because they share the wifi.
        for host in hosts:
            for title, trial in _TRIALS.items():
                yield f"{host.name}: {title}: {_result(partial(trial, host))}"
        yield from _encrypted_overlay(managers, hosts)
    finally:
        cleaned = [_result(partial(_script, host, SCRIPT, "clean")) for host in hosts]
        cleaned.append(_result(partial(_script, managers[0], SCRIPT, "clean", "network")))
    yield f"clean-up: {'; '.join(dict.fromkeys(cleaned))}"
    for name in sorted({urlsplit(page).hostname or "" for page in lab.pages.values()}):
        with suppress(ValueError):
            ip_address(name)
            continue
        yield f"{name}: address for this computer: {_result(partial(socket.gethostbyname, name))}"
    yield NOT_TRIED


def _encrypted_overlay(managers: Sequence[Host], phones: Sequence[Host]) -> Iterator[str]:
    title = "encrypted overlay network"
    lacking = {host: _result(partial(_script, host, SCRIPT, "encryption")) for host in phones}
    yield from (
        f"{host.name}: {title}: not possible: {why}" for host, why in lacking.items() if why
    )
    hosts = [host for host in phones if not lacking[host]]
    manager = next((host for host in managers if host in hosts), None)
    if manager is None:
        return
    try:
        # A killed self-test may have left its network.
        _script(manager, SCRIPT, "clean", "network")
        address = _script(manager, SCRIPT, "listen")
    except PhoneError as error:
        yield f"{manager.name}: {title}: FAILED: {error}"
        return
    yield f"{manager.name}: {title}: a container runs"
    for host in hosts:
        if host != manager:
            result = _result(partial(_script, host, SCRIPT, "reach", address))
            yield f"{host.name}: {title}, to {manager.name}: {result}"


def _result(trial: Callable[[], str]) -> str:
    try:
        return trial()
    except (PhoneError, OSError) as error:
        return f"FAILED: {error}"


def _script(host: Host, name: str, *arguments: str) -> str:
    with connect(host) as session:
        return ", ".join(run_script(session, name, *arguments).splitlines())


def _speed(host: Host) -> str:
    with connect(host) as session:
        began = time.monotonic()
        streams.send(session, "cat >/dev/null", [bytes(1_000_000)] * MEGABYTES)
    return f"{MEGABYTES * 8 / (time.monotonic() - began):.0f} Mbit/s"


_TRIALS: dict[str, Callable[[Host], str]] = {
    "kernel for a swarm with ip_vs": lambda host: _script(host, "preflight.sh", "mesh") or "ok",
    "battery's temperature": lambda host: _script(host, SCRIPT, "temperature"),
    "charge switch": lambda host: _script(host, SCRIPT, "charge"),
    "signs of identify": lambda host: _script(host, "identify.sh", host.name, "1") or "none",
    "speed from this computer": _speed,
}
