"""A phone that misses what the others reach repairs itself, whatever the cause. Nobody acts."""

import time
from html import unescape

import pytest

from tests.support.lab import self_repair
from tests.support.lab.daily_stack import becomes_well, named
from tests.support.lab.harness import NEWEST_KINDS, PHONES, wait_for
from tests.support.lab.phones import switch
from tests.support.lab.power import FAULTS
from tests.support.lab.self_repair import (
    SECONDS,
    daemons,
    heals,
    in_overlay,
    order,
    repairs,
    restarted,
    unreached,
)

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def deployed(tmp_path_factory, removed_at_the_end):
    return self_repair.deploy_on(NEWEST_KINDS, tmp_path_factory.mktemp("symptoms"))


@pytest.fixture
def web(deployed):
    self_repair.await_calm(deployed)
    return deployed


def delete_link(lab, phone):
    in_overlay(lab, phone, "ip link delete vxlan0")


def delete_forwarding_entries(lab, phone):
    # Otherwise the link learns an entry again from the next packet of that task.
    in_overlay(lab, phone, "ip link set vxlan0 type vxlan nolearning")
    listed = in_overlay(lab, phone, "cat /proc/net/arp").splitlines()
    for mac in (line.split()[3] for line in listed if "vxlan0" in line):
        in_overlay(lab, phone, f"bridge fdb del {mac} dev vxlan0 self")


def leave_gossip(lab, phone):
    network = lab.on(phone, "docker network inspect -f '{{.Id}}' web_default").strip()
    order(lab, phone, f"leavenetwork?nid={network}")


def test_status_shows_the_repairs_as_text_and_on_the_page(web):
    before = repairs(web)
    delete_link(web, "phone-4")
    assert "phone-4" in unreached(web)
    heals(web, time.monotonic())
    ((at, phone, reason),) = repairs(web)[len(before) :]
    assert (phone, time.time() - at < 2 * SECONDS) == ("phone-4", True)
    page = web.folder / "lab.html"
    line = f"{time.ctime(at)}: phone-4 restarted Docker, as {reason}"
    assert line in web.operations("status", "--html", str(page)).ok().output
    assert line in unescape(page.read_text())


def test_a_docker_that_the_watchdog_has_restarted_outlives_the_watchdog(web):
    """OpenRC leaves a service's supervisor in the process group of the caller."""
    assert repairs(web)[-1][1] == "phone-4"
    before = daemons(web)
    for action in ("stop", "start"):
        switch(web, "phone-4", action, "cloudlet-watchdog")
    time.sleep(20)
    assert daemons(web) == before


@pytest.mark.parametrize(
    ("fault", "phone"), [(delete_forwarding_entries, "phone-1"), (leave_gossip, "phone-3")]
)
def test_only_the_phone_with_the_fault_restarts(web, fault, phone):
    before, since = daemons(web), time.monotonic()
    fault(web, phone)
    assert wait_for(lambda: phone in unreached(web), 30)
    heals(web, since)
    assert restarted(web, before) == [phone]


def test_a_phone_that_misses_a_broken_one_first_does_not_restart(web):
    """phone-1 and phone-3 share no miss, as when their cheap probe shows no change."""
    before = daemons(web)
    try:
        for phone in PHONES:
            switch(web, phone, "stop", "cloudlet-watchdog")
        delete_link(web, "phone-4")
        since = time.monotonic()
        # A watchdog's first check has the full probe.
        switch(web, "phone-2", "start", "cloudlet-watchdog")
        time.sleep(20)
        switch(web, "phone-4", "start", "cloudlet-watchdog")
        heals(web, since)
    finally:
        for phone in PHONES:
            switch(web, phone, "start", "cloudlet-watchdog")
    assert restarted(web, before) == ["phone-4"]


def test_two_broken_managers_restart_one_after_the_other(web):
    broken, before, since = ["phone-2", "phone-3"], daemons(web), time.monotonic()
    for phone in broken:
        delete_link(web, phone)
    heals(web, since, 2 * SECONDS)
    assert restarted(web, before) == broken
    (first, *_), (second, *_) = repairs(web)[-2:]
    assert second - first > 10, "the first phone keeps the mutex for 10 s after it is back"


@pytest.mark.parametrize("phone", ["phone-3", "phone-4"], ids=["systemd", "openrc"])
def test_a_docker_that_hangs_is_restarted(web, phone):
    before, since = daemons(web), time.monotonic()
    web.on(phone, "kill -STOP $(pidof dockerd)")
    heals(web, since, 2 * SECONDS)
    assert restarted(web, before) == [phone]
    assert repairs(web)[-1][1:] == (phone, "it could not reach its Docker")


LATE_SERVICE = """docker service create --detach --no-resolve-image --name late \
    --network web_default --endpoint-mode dnsrr --constraint node.labels.cloudlet.phone==phone-4 \
    --health-cmd 'test -e /ready' --health-interval 2s --health-start-period 10m \
    --stop-signal KILL busybox:1 sh -c 'sleep 50; touch /ready; sleep 9999999'"""


def test_a_task_that_starts_during_an_election_gets_its_name(web):
    def resolves():
        task = "$(docker ps -q -f name=web_on1)"
        return web.on("phone-1", f"docker exec {task} nslookup -type=a late. | grep ^Name: || true")

    before = daemons(web)
    nodes = web.on("phone-1", "docker node ls --format '{{.ManagerStatus}} {{.Hostname}}'")
    (leader,) = (line.split()[1] for line in nodes.splitlines() if line.startswith("Leader"))
    web.on("phone-1", LATE_SERVICE)
    try:
        assert wait_for(lambda: web.on("phone-4", "docker ps -q -f name=late"), 30)
        web.on(leader, "kill -STOP $(pidof dockerd); sleep 20; kill -CONT $(pidof dockerd)")
        assert wait_for(resolves, 2 * SECONDS)
    finally:
        web.on("phone-1", "docker service rm late")
    assert restarted(web, before) == ["phone-4"]
    assert repairs(web)[-1][2].startswith("it could not reach late.1.")


def test_a_manager_waits_with_its_restart_until_the_others_are_a_majority(web):
    before = daemons(web)["phone-2"]
    with FAULTS.power("phone-3"):
        delete_link(web, "phone-2")
        named(web, "overlay", "phone-2", "cannot reach", SECONDS)
        time.sleep(45)
        assert web.on("phone-2", "pidof dockerd") == before
    heals(web, time.monotonic())
    becomes_well(web)
