"""Simulated phones on another computer: cgroup v2, a newer Docker, kernel modules that load late.

The virtual phone plays that computer. QEMU makes it some twenty times slower than this one.
"""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Iterator

import pytest

from cloudlet.simulator import arguments, kinds, machine_images
from cloudlet.simulator.topology import USER
from cloudlet.simulator.topology import SimulatedLab as LabNames
from cloudlet.simulator.virtual.phone import VirtualPhone
from cloudlet.simulator.virtual.place import CABLE_PORT
from components.remote import shell
from tests.support.lab.harness import DEBIANS_KINDS, LOOPBACK, NAME, ROOT, Lab

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PATIENCE = 1800
THERE = LabNames(name=NAME)
IMAGE = machine_images.phone_tag()
KEY = ROOT / ".cloudlet" / "labs" / NAME / "id_ed25519"
LIMIT = 64 << 20


@pytest.fixture(scope="module")
def computer(lab: Lab) -> Iterator[VirtualPhone]:
    """Has Docker and the phones' image."""
    lab.lab("virtual", "down").ok()
    lab.lab("virtual", "up").ok()
    made = VirtualPhone(lab=THERE, log=print)
    public_key = KEY.with_suffix(".pub").read_text()
    made.run(
        f"""set -e
        usermod -aG docker {USER}
        install -d -m 700 -o {USER} ~{USER}/.ssh
        printf %s {shlex.quote(public_key)} >~{USER}/.ssh/authorized_keys
        systemctl start docker""",
        PATIENCE,
    )
    options = "-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null -o LogLevel=ERROR"
    login = f"ssh -i {shlex.quote(str(KEY))} {options} -p {CABLE_PORT} {USER}@{LOOPBACK}"
    sent = f"docker save {IMAGE} | {login} docker load"
    subprocess.run(["bash", "-o", "pipefail", "-c", sent], check=True, timeout=PATIENCE)
    docker(made, *arguments.network(THERE))
    yield made
    lab.lab("virtual", "down").ok()


def docker(computer: VirtualPhone, *words: str) -> str:
    return computer.run(f"docker {shlex.join(words)}", PATIENCE)


def test_the_computer_has_cgroup_v2_and_a_docker_newer_than_the_oldest(
    computer: VirtualPhone,
) -> None:
    assert computer.run("stat -f -c %T /sys/fs/cgroup").strip() == "cgroup2fs"
    version = docker(computer, "version", "--format={{.Server.Version}}")
    assert int(version.partition(".")[0]) > 20


@pytest.mark.parametrize(("number", "words"), [(1, "sudo"), (2, DEBIANS_KINDS["phone-3"])])
def test_a_phone_has_what_a_swarm_needs_and_limits_its_containers(
    computer: VirtualPhone, number: int, words: str
) -> None:
    phone = THERE.phone(number)
    # Since 27.3, Docker loads it only when it needs it.
    computer.run("rmmod br_netfilter && [ ! -e /proc/sys/net/bridge ]")
    docker(computer, *arguments.volume(THERE, phone))
    capabilities, kind = arguments.CAPABILITIES[0], kinds.parse(words)
    docker(computer, *arguments.phone(THERE, phone, kind, IMAGE, capabilities, modules=True))

    def inside(command: str, given: str = "") -> str:
        run = f"docker exec -i {phone.container} {command}"
        return computer.run(f"{run} <<'END OF INPUT'\n{given}\nEND OF INPUT", PATIENCE)

    inside("sh -c 'until [ -e /run/dbus/system_bus_socket ]; do sleep 1; done'")
    inside(shell.command(USER), shell.script("engine.sh"))
    inside(shell.command("mesh"), shell.script("preflight.sh"))
    assert "MemTotal: 2097152 kB" in inside("cat /proc/meminfo")

    busybox = f"tar -C /usr/bin -c busybox | docker exec -i {phone.container} docker import - tiny"
    computer.run(busybox, PATIENCE)
    limited = f"docker run --rm --memory={LIMIT} tiny /busybox cat /sys/fs/cgroup/memory.max"
    assert inside(limited).strip() == str(LIMIT)
    docker(computer, "rm", "--force", "--volumes", phone.container)
