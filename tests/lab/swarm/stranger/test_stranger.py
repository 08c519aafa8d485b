"""What another machine on the wifi reaches in a lab with the defaults.

The tests build on each other.
phone-1 has no firewall of its own, and OpenRC. phone-2 has postmarketOS's, and systemd.
"""

import json
from functools import partial

import pytest

from tests.support.lab import default_lab, stranger
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import Lab, own_configuration, wait_for
from tests.support.lab.phones import switch
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_swarm import members, readdress, switch_off
from tests.support.lab.stranger import NAMES

pytestmark = [pytest.mark.slow, pytest.mark.promise("firewall")]

FIRST, SECOND, THIRD = (NAMES.phone(number).address for number in (1, 2, 3))
MOVED = f"{THIRD.rpartition('.')[0]}.33"
SWARM_AND_REGISTRY = (2377, 5080, 5081, 5082, 7946)
MONITORING = {"file": "stacks/monitoring.yml", "variables": {"ALERTS_TO": "http://127.0.0.1:9/"}}
# Portainer's agents run on each phone, and share an overlay network.
AGENTS = """cd /proc/$(docker inspect -f '{{.State.Pid}}' $(docker ps -qf name=portainer_agent))
for address in $(nsenter -nns/net busybox nslookup tasks.agent 127.0.0.11 | grep -o '10\\.20\\.[0-9.]*'); do
    nsenter -nns/net busybox nc -w 2 "$address" 9001 -e true && echo "$address"
done; true"""  # noqa: E501


@pytest.fixture(scope="module")
def lab(tmp_path_factory, removed_at_the_end):
    made = Lab(tmp_path_factory.mktemp("closed"), 3)
    # Docker before 28 forwards a neighbour's packets to containers, which only our rules prevent.
    made.kinds = {"phone-1": "sudo", "phone-2": made.kinds["phone-3"], "phone-3": "sudo"}
    made.configure(stacks={"monitoring": MONITORING}, names={"portainer": "portainer_portainer"})
    made.lab_up("--blank")
    default_lab.write(
        made,
        *("--phones=2", f"--address={FIRST}", "--gateway=none"),
        stacks={"monitoring": MONITORING},
        engine=own_configuration(1)["cloudlet:engine"],
        # This computer's kernel may lack ip_vs. The part stranger_mesh has the mesh.
        routing="host",
    )
    made.operations("up", "--yes", seconds=1200).ok()
    return made


@pytest.fixture(scope="module")
def neighbour(lab):
    with stranger.in_simulated_lab() as made:
        yield made


def agents_reach_each_other(lab, *phones):
    def reached():
        return [len(lab.on(phone, AGENTS).split()) for phone in phones]

    assert wait_for(lambda: reached() == [len(phones)] * len(phones), 90, pause=2), reached()


def visit(host, path="/"):
    url = f"https://{host}-{default_lab.STACK}.local"
    words = f"-sk -m 10 -o /dev/null -w '%{{http_code}}' --connect-to ::{FIRST}:443"
    return stranger.run(f"curl {words} {url}{path}")


def test_a_stranger_reaches_only_the_ports_of_the_golden_file(lab, neighbour):
    reached = {
        phone: neighbour.ports(address, partial(lab.on, phone))
        for phone, address in (("phone-1", FIRST), ("phone-2", SECOND))
    }
    assert reached == {
        "phone-1": stranger.expected("every phone", "manager", "manager without a domain"),
        "phone-2": stranger.expected("every phone"),
    }


def test_a_stranger_reaches_no_container_and_no_port_of_swarm_through_a_phone(lab, neighbour):
    for phone, address in (("phone-1", FIRST), ("phone-2", SECOND)):
        # Docker leaves this policy as it is if the phone has forwarded packets before.
        lab.on(phone, "iptables -P FORWARD ACCEPT")
        assert neighbour.containers(address, partial(lab.on, phone)) == []
    assert neighbour.tcp(FIRST, [22, 7946], to=SECOND) == [22]


def test_a_stranger_gets_no_shell(neighbour):
    for address in (FIRST, SECOND):
        options = "-o StrictHostKeyChecking=no -o BatchMode=yes"
        answer = stranger.run(f"ssh {options} cloudlet@{address} true 2>&1")
        assert "Permission denied (publickey)." in answer


def test_only_the_phones_get_an_image(lab, neighbour):
    question = f"busybox wget -q -T 3 -O - http://{FIRST}:5080/v2/_catalog"
    assert json.loads(lab.on("phone-2", question)) == {"repositories": ["hello/web"]}
    assert stranger.run(question) == ""


def test_a_stranger_gets_no_first_login(neighbour):
    assert visit("greeter") == "401"
    # Portainer answers 404 here while its first visitor would become its admin.
    assert visit("portainer", "/api/users/admin/check") == "204"
    assert visit("portainer", "/api/endpoints") == "401"


def test_a_container_reaches_no_port_of_swarm(lab):
    inside = "docker exec $(docker ps -qf name=greeter_web) nc -w 2"
    (phone,) = (each for each in ("phone-1", "phone-2") if lab.on(each, "docker ps -qf name=greet"))
    asked = (f"{address} {port}" for address in (FIRST, SECOND) for port in (22, 2377, 7946))
    script = "; ".join(f"{inside} {place} -e true && echo {place}" for place in asked)
    assert lab.on(phone, f"{script}; true").splitlines() == [f"{FIRST} 22", f"{SECOND} 22"]


def test_an_admitted_machine_reaches_the_ports_until_it_is_taken_out(lab, neighbour):
    tasks = lab.tasks()
    change_settings(lab, swarm={"admit": [stranger.ADDRESS]})
    assert stranger.ADDRESS in lab.operations("preview").ok().output
    lab.up().ok()
    assert neighbour.tcp(FIRST, SWARM_AND_REGISTRY) == [2377, 5080, 5082, 7946]
    assert neighbour.tcp(SECOND, SWARM_AND_REGISTRY) == [7946]
    change_settings(lab, swarm={"admit": ["0.0.0.0/0"]})
    lab.up().ok()
    assert neighbour.containers(FIRST, partial(lab.on, "phone-1"))
    change_settings(lab, swarm=None)
    lab.up().ok()
    assert neighbour.tcp(FIRST, SWARM_AND_REGISTRY) == []
    assert lab.tasks() == tasks


def test_lost_rules_come_back_without_up(lab, neighbour):
    lab.on("phone-1", "nft delete table inet cloudlet-phones")
    assert wait_for(lambda: not neighbour.tcp(FIRST, SWARM_AND_REGISTRY), 15)
    switch(lab, "phone-2", "stop", "cloudlet-phones-only")
    switch(lab, "phone-2", "restart", "nftables")
    assert neighbour.tcp(SECOND, SWARM_AND_REGISTRY) == []
    repair = lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert "the service cloudlet-phones-only does not run" in repair.output
    agents_reach_each_other(lab, "phone-1", "phone-2")


def test_a_phone_that_was_off_works_with_a_new_phone_after_the_next_up(lab, neighbour):
    switch_off(lab, "phone-2")
    phones = lab.value("phones")
    change_settings(lab, phones=phones | {"phone-3": {"address": THIRD, "role": "worker"}})
    lab.up().ok()
    agents_reach_each_other(lab, "phone-1", "phone-3")
    lab.lab("start", "phone-2").ok()
    assert wait_for(lambda: lab.on("phone-2", "docker ps -qf name=portainer_agent; true"), 120)
    assert neighbour.tcp(SECOND, SWARM_AND_REGISTRY) == []
    # It lacks the new phone's key.
    assert ("link-broken", "phone-2") in problems(lab)
    lab.up().ok()
    agents_reach_each_other(lab, "phone-1", "phone-2", "phone-3")
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_a_phone_that_sends_from_its_second_address_stays_a_member(lab):
    """As a Raspberry Pi does, if it has a cable beside the wifi of its `address`."""
    lab.on("phone-3", f"ip address add {MOVED}/24 dev wlan0")
    for address in (FIRST, SECOND):
        lab.on("phone-3", f"ip route add {address} dev wlan0 src {MOVED}")
    switch(lab, "phone-3", "restart", "docker")
    assert wait_for(lambda: lab.on("phone-3", "docker ps -qf name=portainer_agent; true"), 120)
    agents_reach_each_other(lab, "phone-1", "phone-2", "phone-3")
    lab.on("phone-3", f"busybox wget -q -T 3 -O - http://{FIRST}:5080/v2/")


def test_a_new_address_needs_one_up_and_replaces_the_old_one(lab, neighbour):
    readdress(lab, "phone-3", MOVED)
    phones = lab.value("phones")
    phones["phone-3"]["address"] = MOVED
    change_settings(lab, phones=phones)
    lab.up().ok()
    assert " ready " in members(lab)["phone-3"]
    agents_reach_each_other(lab, "phone-1", "phone-2", "phone-3")
    assert neighbour.tcp(MOVED, SWARM_AND_REGISTRY) == []
    assert THIRD not in lab.on("phone-1", "nft list chain inet cloudlet-phones admit")


def test_a_phone_that_leaves_the_lab_is_no_longer_listed_and_loses_the_rules(lab):
    phones = lab.value("phones")
    del phones["phone-3"]
    change_settings(lab, phones=phones)
    lab.up().ok()
    assert members(lab).keys() == phones.keys()
    left = "nft list tables; ls /etc/nftables.d /etc/init.d; ps ax"
    assert "phones" not in lab.on("phone-3", left).replace(left, "")
    assert MOVED not in lab.on("phone-1", "nft list chain inet cloudlet-phones admit")
