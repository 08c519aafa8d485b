"""Two virtual phones on one wire. Each has its own kernel with ip_vs, so Swarm's mesh works."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path

from cloudlet.simulator import ssh, topology
from cloudlet.simulator.system import STATE, System
from cloudlet.simulator.virtual import disk_image, place, qemu, saved_state
from tests.support.lab.harness import LAB_TESTS, LOOPBACK, NAME

PHONES = ("phone-1", "phone-2")
FOLDER = STATE / "labs" / NAME
FIRST_BOOT = (LAB_TESTS / "swarm" / "mesh" / "first_boot.sh").read_text()
# Ports of a phone that this computer reaches, over the phone's cable.
FORWARDED = (22, 80, 443, 8080)
WIRE = "stream,id=wire,addr.type=unix,addr.path=../phone-1/wire"


def address(phone: str) -> str:
    return f"192.168.8.1{phone[-1]}"


def port(phone: str, inside: int) -> int:
    """The port of the lab's loopback address that leads to a port of the phone."""
    return 2400 + 10 * int(phone[-1]) + FORWARDED.index(inside)


def machine(phone: str) -> qemu.Machine:
    cable = place.cable(LOOPBACK, {port(phone, inside): inside for inside in FORWARDED})
    return qemu.Machine(
        name=f"cloudlet-{NAME}-mesh-{phone}",
        folder=FOLDER / "mesh" / phone,
        image=Path(),
        networks=[cable, f"{WIRE},server={'on' if phone == 'phone-1' else 'off'}"],
        processors=1,
        memory_mb=1024,
        boot_options="systemd.mask=air.service systemd.mask=NetworkManager.service",
    )


def saved() -> Path:
    """The state from which both phones start; the first call on a computer makes it."""
    system = System()
    disk_image.ensure_tools(system, print)
    first = replace(machine("phone-1"), image=disk_image.ensure(system, print))
    return saved_state.ensure(system, print, first, "mesh", FIRST_BOOT)


def start(phones: Sequence[str] = PHONES) -> None:
    """Blank phones that answer over SSH."""
    end()
    ssh.ensure_key(FOLDER, NAME)
    state = saved()
    for phone in phones:
        own = replace(machine(phone), image=state.parent)
        own.start(System(), state / "disk.qcow2", state / "state")
    with ThreadPoolExecutor() as pool:
        list(pool.map(individualize, phones))


def individualize(phone: str) -> None:
    """All phones start from one state, so each needs its own name, address and host key."""
    on(
        phone,
        f"""set -e
        date -s @{time.time():.0f}
        echo {phone} >/etc/hostname; hostname {phone}; sed -i s/phone-1/{phone}/ /etc/hosts
        ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
        systemctl restart wire ssh""",
    )
    assert ssh.answers(LOOPBACK, port(phone, 22), 120, 120)


def end() -> None:
    for phone in PHONES:
        machine(phone).end()
    shutil.rmtree(FOLDER / "mesh", ignore_errors=True)


def on(phone: str, script: str, seconds: float = 300) -> str:
    """What a script prints, run as root by the side door that a real phone lacks."""
    done = machine(phone).run(script, seconds)
    assert done.ok, f"{phone}: {script}: {done.out}{done.error}"
    return done.out


@contextmanager
def cut() -> Iterator[None]:
    """The wire loses all packets."""
    machine("phone-1").control("set_link", name="wire", up=False)
    try:
        yield
    finally:
        machine("phone-1").control("set_link", name="wire", up=True)


def settings(roles: Mapping[str, str] | None = None) -> dict[str, object]:
    """The keys of a lab's file; without ``roles``, for a manager and a worker."""
    roles = roles or dict(zip(PHONES, ("manager", "worker"), strict=True))
    return {
        "phones": {
            phone: {
                "address": address(phone),
                "role": role,
                "ssh": {"host": LOOPBACK, "port": port(phone, 22)},
            }
            for phone, role in roles.items()
        },
        "ssh": {"user": topology.USER, "privateKeyFile": str(FOLDER / ssh.KEY)},
        "engine": {"registryMirror": "http://127.0.0.1:5000"},
        **dict.fromkeys(("wifi", "wifiPassword", "entryAddress", "secrets", "routing")),
    }
