"""A test's lab reaches only itself, and a user's lab has a way out.

"Outside" is a container of this test, on a cable of its own to this computer. So no packet goes to
a stranger, even if the firewall fails.
"""

import socket
import subprocess

import pytest

from cloudlet.simulator import machine_images
from cloudlet.simulator.topology import LABEL
from tests.support.lab.built_images import AS_ROOT
from tests.support.lab.harness import CLOSED, NAME, LabNames, firewall, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
NAMES = LabNames(name=NAME)
# The two ends of the cable, in a network that no lab gets.
NEAR, FAR = (f"10.214.{NAMES.index}.{end}" for end in (1, 2))
PORT = 8000
LISTENER = f"cloudlet-{NAME}-outside"
LISTEN = f"""
import socket, sys
server = socket.create_server(("", {PORT}))
print("listens", flush=True)
while True:
    server.accept()[0].close()
    print("visited", flush=True)
"""


def run(*words):
    return subprocess.run(words, stdout=subprocess.PIPE, text=True, check=True).stdout


def visits():
    return run("docker", "logs", LISTENER).count("visited")


@pytest.fixture
def outside(lab):
    """The cable goes with the container, and that at the latest with the lab."""

    def start():
        own = (f"--name={LISTENER}", f"--label={LABEL}={NAME}", "--network=none")
        image = machine_images.phone_tag()
        run(
            "docker", "run", "--detach", "--cap-add=NET_ADMIN", *own, image, "python3", "-c", LISTEN
        )
        process = run("docker", "inspect", "--format={{.State.Pid}}", LISTENER).strip()
        cable = f"outside{process}"
        run(*AS_ROOT, "ip", "link", "add", cable, "type", "veth", "peer", "eth0", "netns", process)
        run(*AS_ROOT, "ip", "address", "add", f"{NEAR}/30", "dev", cable)
        run(*AS_ROOT, "ip", "link", "set", cable, "up")
        far_end = f"ip address add {FAR}/30 dev eth0 && ip link set eth0 up"
        run("docker", "exec", LISTENER, "sh", "-c", far_end)
        assert wait_for(lambda: "listens" in run("docker", "logs", LISTENER), 30)

    yield start
    run("docker", "rm", "--force", "--volumes", LISTENER)


def connects(lab, address, port, where=""):
    said = lab.on(PHONE, f"{where} busybox nc -w 3 {address} {port} </dev/null && echo open; true")
    return "open" in said


def is_refused(lab, address, port, where=""):
    before = firewall().refused()
    return not connects(lab, address, port, where) and firewall().refused() > before


def test_a_phone_and_its_containers_reach_only_the_lab_and_what_the_test_allows(lab, outside):
    outside()
    mirror = f"{NAMES.registry_address}:5000"
    lab.on(PHONE, f"dockerd --insecure-registry={mirror} </dev/null >/tmp/dockerd.log 2>&1 &")
    assert wait_for(lambda: lab.on(PHONE, "docker info >/dev/null && echo runs; true"), 60)
    in_container = f"docker run --rm {mirror}/library/busybox:1"
    for where in ("", in_container):
        assert connects(lab, NAMES.registry_address, 5000, where)
        assert is_refused(lab, FAR, PORT, where)
    before = firewall().refused()
    lab.on(PHONE, f"bash -c 'echo hello >/dev/udp/{FAR}/{PORT}'")
    assert firewall().refused() > before
    assert visits() == 0

    for address in (NAMES.gateway, NEAR):
        with socket.create_server((address, 0)) as on_this_computer:
            assert is_refused(lab, *on_this_computer.getsockname())
    lab.on(PHONE, f"ping -c 1 -W 3 {NAMES.gateway}")

    firewall().allow(FAR, PORT)
    assert connects(lab, FAR, PORT, in_container)
    assert wait_for(lambda: visits() == 1, 10)
    assert is_refused(lab, FAR, PORT + 1)


def test_a_phone_learns_that_an_outside_name_does_not_exist(lab):
    assert "NXDOMAIN" in lab.on(PHONE, "busybox nslookup -type=a outside.invalid. 2>&1; true")


def test_a_users_lab_keeps_its_way_out(lab, outside, monkeypatch):
    monkeypatch.delitem(lab.environment, CLOSED)
    lab.lab_up("--blank")
    outside()
    assert connects(lab, FAR, PORT)
    assert wait_for(lambda: visits() == 1, 10)
