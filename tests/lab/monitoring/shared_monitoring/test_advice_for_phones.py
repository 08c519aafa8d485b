"""`status` names what is wrong with a phone, and its advice fixes the problem."""

import re

import pytest
import yaml

from tests.support.lab import self_repair
from tests.support.lab.advice import fix, follow
from tests.support.lab.copies import COPIES_DIR
from tests.support.lab.daily_stack import named
from tests.support.lab.harness import wait_for
from tests.support.lab.monitoring import BATTERY
from tests.support.lab.phones import switch
from tests.support.lab.small_swarm import node_id

pytestmark = pytest.mark.slow

MUTEX = "198.51.100.1/32"
HANG = "kill -STOP $(pidof dockerd)"


@pytest.fixture
def web(lab):
    """The first phone has the watchdogs' mutex, so that only the advice can help."""
    lab.on("phone-1", f"ip address replace {MUTEX} dev lo scope link")
    yield lab
    # A scenario may have rebooted that phone.
    lab.on("phone-1", f"ip address del {MUTEX} dev lo || true")


def commands(message):
    return re.findall("`(.*?)`", message)


def test_a_paused_phone_and_a_stopped_docker(web):
    web.on("phone-1", "docker node update --availability pause phone-4")
    assert commands(named(web, "member", "phone-4", "availability pause")) == ["make refresh up"]
    web.on("phone-2", "rc-service docker stop")
    fix(web, "docker", "phone-2", "Docker is stopped")


def test_a_hot_battery_and_a_low_one(web):
    web.on("phone-1", f"echo 460 >{BATTERY}/temp; echo 19 >{BATTERY}/capacity")
    cool = {"cool the phone": lambda: web.on("phone-1", f"echo 296 >{BATTERY}/temp")}
    follow(web, "battery-hot", "phone-1", "46 °C", by_hand=cool)
    charge = {"check its charger": lambda: web.on("phone-1", f"echo 87 >{BATTERY}/capacity")}
    fix(web, "battery-low", "phone-1", by_hand=charge)


def test_a_phone_that_has_left_and_one_that_cannot_be_checked(web):
    web.on("phone-4", "docker swarm leave")
    web.on("phone-2", "rm /etc/doas.d/zz-cloudlet-cloudlet.conf")
    assert commands(named(web, "member", "phone-4", "has left")) == ["make refresh up"]
    fix(web, "not-checked", "phone-2", "`make refresh up`")


def test_an_old_entry_of_a_phone_and_a_different_role(web):
    old = node_id(web, "phone-4")
    join = web.on("phone-1", "docker swarm join-token worker | grep -- --token")
    web.on("phone-4", f"docker swarm leave; {join}")
    follow(web, "unknown-node", "phone-4", old)
    web.on("phone-1", f"docker node promote {node_id(web, 'phone-4')}")
    fix(web, "member", "phone-4", "must be a worker")


def test_a_phone_that_the_managers_do_not_reach(web):
    """A reboot ends a rule that somebody has added by hand."""
    web.on("phone-4", "iptables -I OUTPUT -p tcp --dport 2377 -j REJECT")
    fix(web, "member", "phone-4", "do not reach it")


def test_one_reboot_ends_a_broken_overlay_and_a_docker_that_hangs_with_systemd(web):
    self_repair.in_overlay(web, "phone-3", "ip link delete vxlan0")
    broken = named(web, "overlay", "phone-3", seconds=240)
    assert commands(broken) == ["make drill-reboot PHONE=phone-3"]
    web.on("phone-3", HANG)
    fix(web, "docker", "phone-3", "does not answer; if this does not change, reboot")
    assert not self_repair.unreached(web)


def test_one_reboot_ends_a_late_copy_a_lost_name_and_a_docker_that_hangs_with_openrc(
    web, own_stack
):
    once = self_repair.service("phone-2", volumes=["data:/data"])
    once["deploy"]["restart_policy"] = {"condition": "none"}
    own_stack.write(yaml.safe_dump({"services": {"once": once}, "volumes": {"data": {}}}))
    web.up().ok()
    volume = f"{own_stack.name}_data"
    status = f"{COPIES_DIR}/status/{volume}"
    assert wait_for(lambda: web.on("phone-2", f"grep -s 'made=.' {status} || true"), 120)
    switch(web, "phone-2", "stop", "cloudlet-copies")
    web.on("phone-2", rf"sed -Ei 's/^(made|tried)=.*/\1=1000000000/' {status}")
    # As after a wifi drop, the phone's Docker no longer shares the list of this network.
    network = web.on("phone-2", "docker network inspect -f '{{.Id}}' web_default").strip()
    self_repair.order(web, "phone-2", f"leavenetwork?nid={network}")
    late = named(web, "copy-late", volume)
    lost = named(web, "name-lost", "web_on4", "does not resolve on phone-2")
    assert commands(late) == commands(lost) == ["make drill-reboot PHONE=phone-2"]
    web.on("phone-2", HANG)
    follow(web, "docker", "phone-2", "does not answer; if this does not change, reboot")
    # The reboot has ended the task that Swarm does not start again.
    fix(web, "service-lacks-tasks", f"{own_stack.name}_once", "Swarm does not start it again")
    assert not self_repair.unreached(web)
    assert wait_for(lambda: "made=1000000000" not in web.on("phone-2", f"cat {status}"), 60)
