"""The memory reserve on a virtual phone with systemd, cgroups of version 2 and postmarketOS's swap.
With -s, it prints the figures."""

import time

import pytest

from cloudlet.simulator.virtual import zram
from tests.support.lab import virtual_pair
from tests.support.lab.harness import Lab, wait_for
from tests.support.lab.virtual_pair import on

pytestmark = pytest.mark.slow

PHONE = "phone-1"
# An emulated phone is some twenty times slower than this computer.
PATIENCE = 600
PAGES = """mkdir /run/leak
python3 -c 'import os; os.write(1, b"".join(os.urandom(1365) + bytes(2731) for _ in range(2048)))' \
    >/run/leak/pages"""
KILLS = "sed -n 's/^oom_kill //p' /proc/vmstat"
DAEMONS = "pidof dockerd containerd; systemctl show -p MainPID ssh; pgrep -fx 'sleep 99999'"


@pytest.fixture(scope="module")
def lab(tmp_path_factory):
    made = Lab(tmp_path_factory.mktemp("zram"), 1)
    made.seconds = 2 * PATIENCE
    stacks = {"app": {"file": "tests/lab/phones/zram/leak.yml"}}
    made.configure(**virtual_pair.settings({PHONE: "manager"}), stacks=stacks)
    try:
        virtual_pair.start([PHONE])
        # Without this file, Docker leaves its cgroups to systemd, as on a real phone.
        on(PHONE, f"{zram.SCRIPT}\nrm /etc/docker/daemon.json\n{PAGES}")
        made.up().ok()
        yield made
    finally:
        virtual_pair.end()


def test_a_service_that_leaks_memory_costs_neither_ssh_nor_docker(lab):
    assert "/dev/zram0" in on(PHONE, "cat /proc/swaps")
    assert on(PHONE, "docker info --format {{.CgroupDriver}}").strip() == "systemd"
    before, began = on(PHONE, DAEMONS), time.monotonic()

    def answers_and_has_killed_twice():
        asked = lab.operations("shell", PHONE, "--", "docker", "ps").ok()
        assert "app_calm" in asked.output
        free = on(PHONE, "grep -E '^(MemAvailable|SwapTotal|SwapFree)' /proc/meminfo").split()
        print(f"{time.monotonic() - began:.0f} s: docker ps took {asked.seconds:.0f} s;", *free)
        return int(on(PHONE, KILLS)) >= 2

    on(PHONE, "touch /run/leak/on")
    assert wait_for(answers_and_has_killed_twice, PATIENCE)
    assert on(PHONE, DAEMONS) == before
    # The kernel has ended the leak at the limit, before the phone itself was out of memory.
    assert "global_oom" not in on(PHONE, "dmesg")


def test_the_limits_go_with_the_program(lab):
    limits = "cd /sys/fs/cgroup/system.slice && cat memory.max memory.swap.max"
    on(PHONE, "systemctl stop cloudlet-keep-reserves")
    assert on(PHONE, limits).split() == ["max", "max"]
