"""The stranger's list on a virtual phone, which has its own kernel and the default `routing: mesh`.

The lab lacks monitoring, which publishes no port, and is too heavy for an emulated processor.
It has a domain, because the virtual phone cannot install the server for mDNS.
"""

import subprocess
from contextlib import contextmanager
from functools import partial

import pytest

from tests.support.lab import default_lab, stranger, virtual_pair
from tests.support.lab.harness import LOOPBACK, ROOT, Lab, wait_for

pytestmark = pytest.mark.slow

PHONE = "phone-1"
ADDRESS = virtual_pair.address(PHONE)
MIRROR_PORT = 5001
on = partial(virtual_pair.on, PHONE)


@contextmanager
def simulators_images():
    """The virtual phone has no route out, so a tunnel brings it the simulated lab's registry."""
    key = ROOT / default_lab.KEY
    public = key.with_name(f"{key.name}.pub").read_text().strip()
    # A user of its own, because the lab's user may forward no port, as on Alpine.
    on(f"""set -e
        useradd -m -p '*' tunnel
        su tunnel -c 'mkdir ~/.ssh; echo {public} >~/.ssh/authorized_keys'
        printf 'Match User tunnel\\nAllowTcpForwarding remote\\n' >>/etc/ssh/sshd_config
        systemctl restart ssh""")
    command = [
        *("ssh", "-N", "-F/dev/null", f"-i{key}", f"-p{virtual_pair.port(PHONE, 22)}"),
        *("-oStrictHostKeyChecking=no", "-oUserKnownHostsFile=/dev/null", "-oBatchMode=yes"),
        *(f"-R{MIRROR_PORT}:{stranger.NAMES.push_host}", f"tunnel@{LOOPBACK}"),
    ]
    with subprocess.Popen(command) as tunnel:
        try:
            assert wait_for(lambda: on(f"ss -Hltn sport {MIRROR_PORT}"), 60)
            yield
        finally:
            tunnel.terminate()


@pytest.fixture(scope="module")
def neighbour(tmp_path_factory, removed_at_the_end):
    lab = Lab(tmp_path_factory.mktemp("closed"), 1)
    lab.configure(names={"portainer": "portainer_portainer"})
    lab.lab_up("--blank")
    lab.lab("stop", PHONE).ok()
    try:
        virtual_pair.start([PHONE])
        # The phone's own mirror listens on all addresses, and no real phone has one.
        on("systemctl disable --now docker-registry")
        default_lab.write(
            lab,
            "--phones=1",
            phones=virtual_pair.settings({PHONE: "manager"})["phones"],
            engine={"registryMirror": f"http://127.0.0.1:{MIRROR_PORT}"},
            domain="school.internal",
            authority=None,
            wifi=None,
            wifiPassword=None,
        )
        assert lab.value("routing") == "mesh"
        wire = virtual_pair.machine(PHONE).folder / "wire"
        with simulators_images():
            lab.operations("up", "--yes", seconds=2400).ok()
        with stranger.on_wire(wire, virtual_pair.address("phone-2")) as made:
            yield made
    finally:
        virtual_pair.end()


def test_a_stranger_reaches_only_the_ports_of_the_golden_file(neighbour):
    assert neighbour.ports(ADDRESS, on) == stranger.expected("every phone", "manager")


def test_a_stranger_reaches_no_container_through_the_phone(neighbour):
    assert neighbour.containers(ADDRESS, on) == []
    assert neighbour.tcp(ADDRESS, [5081, 7945], to="127.0.0.1") == []


def test_the_ports_stay_closed_without_the_phones_own_firewall(neighbour):
    on("nft delete table inet filter")
    assert neighbour.ports(ADDRESS, on) == stranger.expected("every phone", "manager")
    assert neighbour.containers(ADDRESS, on) == []
    assert neighbour.tcp(ADDRESS, [5081, 7945], to="127.0.0.1") == []
