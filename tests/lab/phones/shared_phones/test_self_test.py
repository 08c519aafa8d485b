"""`report --self-test` on a lab that Pulumi made without the command cloudlet."""

import re

import pytest

from tests.support.lab.harness import wait_for

pytestmark = pytest.mark.slow

LIMIT = "/sys/class/power_supply/battery/charge_control_end_threshold"
INVENTORY = "docker ps -aq; docker images -q; docker network ls -q | sort"


@pytest.fixture
def running(lab):
    # A phone makes Swarm's own networks a moment after it has joined.
    networks = "docker network ls -q -f name=ingress -f name=docker_gwbridge"
    assert wait_for(lambda: all(len(lab.on(it, networks).split()) == 2 for it in lab.phones), 30)
    lab.on("phone-2", f"echo 95 >{LIMIT}")
    yield lab
    lab.on("phone-2", f"rm {LIMIT}")


def test_the_self_test_tries_each_phone_and_leaves_nothing(running):
    before = {phone: running.on(phone, INVENTORY) for phone in running.phones}
    file = running.folder / "report.txt"
    running.operations("report", "--self-test", "--file", str(file)).ok()
    text = file.read_text()
    print(text.partition("## Debug log")[0])
    for line in (
        # These two depend on this computer's kernel.
        r"phone-2: kernel for a swarm with ip_vs: (ok|FAILED: .*\n.*no ip_vs)",
        r"phone-2: encrypted overlay network, to phone-1: "
        r"|phone-1: encrypted .*(FAILED|not possible)",
        r"phone-1: battery's temperature: .*296",
        r"phone-1: charge switch: the kernel has no usual switch",
        r"phone-2: charge switch: wrote 80 into \S+, read 80",
        r"phone-2: signs of identify: screen",
        r"phone-2: speed from this computer: \d+ Mbit/s",
        r"clean-up: ok$",
    ):
        assert re.search(f"^({line})", text, re.MULTILINE), line
    assert running.on("phone-2", f"cat {LIMIT}") == "95\n"
    assert {phone: running.on(phone, INVENTORY) for phone in running.phones} == before
    running.operations("status", "--check").ok()
