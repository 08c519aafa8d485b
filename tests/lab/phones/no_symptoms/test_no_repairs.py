"""No phone restarts its Docker, or writes much, for what a restart cannot mend."""

import operator
import os
import re
import time

import pytest

from cloudlet.operations.monitoring.phone_problems import PROBE_SUBJECTS
from tests.support.lab import self_repair
from tests.support.lab.harness import DEBIANS_KINDS, NEWEST_KINDS, PHONES, wait_for
from tests.support.lab.phones import switch
from tests.support.lab.power import FAULTS
from tests.support.lab.self_repair import daemons, repairs, unreached

pytestmark = pytest.mark.slow

# If at most half of the phones miss a target, they blame themselves. The newer ones have both
# init systems, and join through a manager with 26.1.
MIXED = DEBIANS_KINDS | {phone: NEWEST_KINDS[phone] for phone in ("phone-2", "phone-3")}
# A repair would come within this time.
REPAIR_SECONDS = 120
QUIET_SECONDS = REPAIR_SECONDS + 60
IDLE_SECONDS = int(os.environ.get("CLOUDLET_IDLE_SECONDS", QUIET_SECONDS))
LOG = "journalctl -q -o cat -u docker 2>/dev/null | grep . || cat /var/log/docker.log"
# Clock ticks of the watchdog's processes and of all children that they have waited for.
TICKS = """for pid in $(ps ax -o pid,args | awk '$3 ~ /cloudlet.watchdog$/ { print $1 }'); do
cat /proc/$pid/stat; done 2>/dev/null | awk '{ sum += $14 + $15 + $16 + $17 } END { print sum }'"""
# Docker logs this line once for each full check of the stack's network.
FULL_CHECK = r'msg="get table" .*nid={}&tname=overlay_peer_table'
WATCHDOG = "/var/lib/cloudlet/watchdog"
# By phone and probe, a private name of Docker, and a name that Docker does not have.
RENAMED = {
    "phone-1": {"pings": ("/netns/lb_", "/other/lb_")},
    "phone-2": {"table": ("overlay_peer_table", "other"), "members": ("clusterpeers", "other")},
    "phone-3": {"firewall": ("-L DOCKER", "-L OTHER"), "names": ("127.0.0.11", "127.0.0.12")},
    "phone-4": {"networks": ("/docker/netns/", "/docker/other/")},
}


@pytest.fixture(scope="module")
def web(tmp_path_factory, removed_at_the_end):
    """One service already listens on no port and ignores pings."""
    lab = self_repair.deploy_on(MIXED, tmp_path_factory.mktemp("mixed"))
    shown = "docker version --format '{{.Server.Version}}'"
    versions = [lab.on(phone, shown).strip() for phone in PHONES]
    print(f"the phones have Docker {versions}", flush=True)
    assert len({*versions}) == 2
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


def restart_watchdog(lab, phone, meanwhile):
    switch(lab, phone, "stop", "cloudlet-watchdog")
    lab.on(phone, meanwhile)
    switch(lab, phone, "start", "cloudlet-watchdog")


def test_probes_that_do_not_fit_a_new_docker_cause_no_repair_and_status_names_them(web):
    """A watchdog that asks for other names stands for a Docker that has other names. As after an
    upgrade of Docker, no probe has succeeded yet."""
    before = daemons(web)
    for phone in PHONES:
        web.on(phone, f"cp {WATCHDOG} /root/watchdog")
    try:
        for phone, probes in RENAMED.items():
            edits = "".join(f"s|{old}|{new}|g;" for old, new in probes.values())
            upgrade = f"sed -i '{edits}' {WATCHDOG} && rm /var/lib/cloudlet/probes"
            restart_watchdog(web, phone, upgrade)
        time.sleep(REPAIR_SECONDS)
        assert (repairs(web), daemons(web)) == ([], before)
        shown = " ".join(web.operations("status").output.split())
        for phone, probes in RENAMED.items():
            for probe in probes:
                assert f"{phone}: the watchdog cannot check {PROBE_SUBJECTS[probe]}," in shown
        assert not unreached(web)
    finally:
        for phone in PHONES:
            restart_watchdog(web, phone, f"mv /root/watchdog {WATCHDOG}")
    assert wait_for(lambda: not self_repair.lacking_probes(web), REPAIR_SECONDS, pause=3)
    assert "the watchdog cannot check" not in web.operations("status").output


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
