"""No phone restarts its Docker, or writes much, for what a restart cannot mend."""

import operator
import os
import re
import time

import pytest

from tests.support.lab import self_repair
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.phones import switch
from tests.support.lab.power import FAULTS
from tests.support.lab.self_repair import daemons, repairs, unreached

pytestmark = pytest.mark.slow

# A repair would come within two minutes.
QUIET_SECONDS = 180
IDLE_SECONDS = int(os.environ.get("CLOUDLET_IDLE_SECONDS", QUIET_SECONDS))
LOG = "journalctl -q -o cat -u docker 2>/dev/null | grep . || cat /var/log/docker.log"
# Clock ticks of the watchdog's processes and of all children that they have waited for.
TICKS = """for pid in $(ps ax -o pid,args | awk '$3 ~ /cloudlet.watchdog$/ { print $1 }'); do
cat /proc/$pid/stat; done 2>/dev/null | awk '{ sum += $14 + $15 + $16 + $17 } END { print sum }'"""
# Docker logs this line once for each full check of the stack's network.
FULL_CHECK = r'msg="get table" .*nid={}&tname=overlay_peer_table'


@pytest.fixture(scope="module")
def web(lab):
    """One service already listens on no port and ignores pings."""
    self_repair.deploy(lab)
    assert wait_for(lambda: not unreached(lab), 60)
    return lab


def costs(lab, phone):
    """The watchdog's full checks so far, the size of Docker's log, and the watchdog's ticks."""
    network = lab.on(phone, "docker network inspect -f '{{.Id}}' web_default").strip()
    log = lab.on(phone, LOG)
    checks = len(re.findall(FULL_CHECK.format(network), log))
    assert checks, "the log lacks even the first check"
    return checks, len(log), int(lab.on(phone, TICKS))


def test_broken_and_stopped_services_cause_no_repair_and_an_idle_lab_writes_little(web):
    create = "docker service create -d --no-resolve-image --network web_default"
    before = daemons(web)
    web.on("phone-1", "docker service scale -d web_spare=0")
    web.on(
        "phone-1",
        f"{create} --name ill --health-cmd false --health-start-period 9h busybox:1 sleep 9h",
    )
    time.sleep(90)
    half = IDLE_SECONDS // 2
    start = {phone: costs(web, phone) for phone in PHONES}
    time.sleep(half)
    spent = {
        phone: [*map(operator.sub, costs(web, phone), start[phone], strict=True)]
        for phone in PHONES
    }
    print(f"full checks, bytes of Docker's log and ticks in {half} s: {spent}", flush=True)
    web.on(
        "phone-1", f"{create} --name crashes --restart-delay 20s busybox:1 sh -c 'sleep 9; false'"
    )
    time.sleep(max(half, QUIET_SECONDS))
    assert (repairs(web), daemons(web)) == ([], before)
    assert "the watchdog cannot check" not in web.operations("status").output
    print(f"no repair in {90 + half + max(half, QUIET_SECONDS)} s", flush=True)
    web.on("phone-1", "docker service rm ill crashes")
    assert max(checks for checks, _, _ in spent.values()) <= 1 + half / 900


def test_a_phone_that_is_off_and_a_docker_that_the_owner_stopped_cause_no_repair(web):
    before = daemons(web)
    switch(web, "phone-3", "stop", "docker")
    with FAULTS.power("phone-4"):
        time.sleep(QUIET_SECONDS)
        now = [web.on(phone, "pidof dockerd || true") for phone in PHONES[:3]]
        assert now == [before["phone-1"], before["phone-2"], ""]
    switch(web, "phone-3", "start", "docker")
    assert wait_for(lambda: not unreached(web), QUIET_SECONDS)
    assert repairs(web) == []


def test_two_phones_that_do_not_hear_each_other_cause_no_repair(web):
    before = daemons(web)
    with FAULTS.split("phone-2", "phone-4"):
        time.sleep(QUIET_SECONDS)
    assert wait_for(lambda: not unreached(web), QUIET_SECONDS)
    assert (repairs(web), daemons(web)) == ([], before)
