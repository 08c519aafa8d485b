"""What happens to phones of a swarm, and that one `up --refresh` makes it whole again."""

from __future__ import annotations

from concurrent.futures import ThreadPoolExecutor

import pytest

from components.dial import MAJORITY_LOST
from components.remote import shell
from tests.support.lab import small_swarm
from tests.support.lab.harness import LOOPBACK, Lab, wait_for
from tests.support.lab.phones import docker_inventory, switch
from tests.support.lab.small_swarm import (
    MISSED_SECONDS,
    USUAL,
    advertised,
    ask,
    configure,
    make_whole,
    members,
    node_id,
    readdress,
    settle,
    switch_off,
    voters,
)

pytestmark = pytest.mark.slow

BACK_SECONDS = 90
MANAGERS = "docker node ls -q --filter role=manager"
THREE = {name: role for name, role in USUAL.items() if name != "phone-4"}
# A phone that joins gets its certificates in two connections, and registers in the third.
REFUSE_REGISTRATION = """nft 'add table ip cut;
add chain ip cut out {{ type filter hook output priority 0; }};
add rule ip cut out ip daddr {manager} tcp dport 2377 tcp flags == syn \
limit rate over 1/hour burst 2 packets reject with tcp reset'"""
REFUSE_MANAGERS = """nft 'add table ip cut;
add chain ip cut in { type filter hook input priority 0; };
add rule ip cut in tcp dport 2377 drop'"""


@pytest.fixture(scope="module")
def cluster(lab: Lab) -> Lab:
    lab.lab("up", "6").ok()
    return small_swarm.cluster(lab)


@pytest.fixture(autouse=True)
def _whole(cluster: Lab) -> None:
    make_whole(cluster)


@pytest.mark.parametrize("phone", ["phone-1", "phone-4"])
def test_a_blank_machine_takes_a_phones_place(cluster: Lab, phone: str) -> None:
    before = node_id(cluster, phone)
    cluster.lab("replace", phone).ok()
    cable = ("--cable", f"{LOOPBACK}:220{phone[-1]}")
    cluster.operations("adopt", phone, *cable, "--yes").ok()
    settle(cluster)
    assert node_id(cluster, phone) != before
    assert before not in ask(cluster, "docker node ls -q")


def test_a_manager_removed_by_hand_while_it_runs_has_but_one_vote_when_it_is_back(
    cluster: Lab,
) -> None:
    removed = node_id(cluster, "phone-3")
    cluster.on("phone-1", f"docker node demote {removed} && docker node rm --force {removed}")
    # It is not told, and votes again half a minute later.
    assert wait_for(lambda: removed not in voters(cluster, "phone-2"), BACK_SECONDS)
    assert wait_for(lambda: removed in voters(cluster, "phone-2"), MISSED_SECONDS)
    settle(cluster)
    assert voters(cluster, "phone-2") == set(ask(cluster, MANAGERS).split())
    switch_off(cluster, "phone-1")
    settle(cluster, off={"phone-1"})
    cluster.lab("start", "phone-1").ok()
    settle(cluster)


def test_all_phones_are_rebooted_at_once(cluster: Lab) -> None:
    with ThreadPoolExecutor() as pool:
        for done in pool.map(lambda phone: cluster.lab("reboot", phone), USUAL):
            done.ok()
    settle(cluster)


def test_four_phones_become_two_and_five_with_roles_swapped(cluster: Lab) -> None:
    configure(cluster, {"phone-2": "worker", "phone-4": "manager"})
    settle(cluster)
    configure(
        cluster,
        {
            "phone-1": "worker",
            "phone-2": "manager",
            "phone-3": "manager",
            "phone-4": "worker",
            "phone-5": "manager",
        },
    )
    settle(cluster)


def test_the_only_manager_is_replaced_by_a_phone_that_was_never_known_as_one(cluster: Lab) -> None:
    workers = dict.fromkeys(("phone-2", "phone-3", "phone-4", "phone-5"), "worker")
    make_whole(cluster, {"phone-1": "manager", **workers, "phone-6": "worker"})
    # The record of phones by which the swarm is reached has five.
    configure(cluster, {**workers, "phone-6": "manager"})
    settle(cluster)
    assert docker_inventory(cluster, "phone-1")["swarm"] == "inactive\n"


def test_a_join_whose_manager_was_demoted_halfway_starts_again(cluster: Lab) -> None:
    cluster.on("phone-4", "docker swarm leave")
    ask(cluster, "docker node rm --force phone-4")
    manager = advertised(cluster, "phone-3")
    token = ask(cluster, "docker swarm join-token --quiet worker").strip()
    cluster.on("phone-4", REFUSE_REGISTRATION.format(manager=manager))
    try:
        answer = cluster.on("phone-4", f"! docker swarm join --token {token} {manager} 2>&1")
        assert "continue in the background" in answer
        assert members(cluster)[""] == f"worker active unknown {node_id(cluster, 'phone-4')}"
        configure(cluster, {**USUAL, "phone-3": "worker"})
        assert "still not ready" not in settle(cluster)
    finally:
        cluster.on("phone-4", "nft delete table ip cut")


def may_be_drained(lab: Lab, phone: str) -> bool:
    """Whether drain-phones finds enough other phones ready, if this manager gets hot."""
    functions = shell.program("drain_phones.sh").rstrip().removesuffix('main "$@"')
    question = """can_move() { :; }
    if may_go "$(docker info --format '{{.Swarm.NodeID}}')"; then echo yes; fi"""
    return lab.on(phone, functions + question) == "yes\n"


def test_a_managers_failed_join_costs_no_majority_and_leaves_no_node(cluster: Lab) -> None:
    """Unlike a worker, the phone gives up at once, and forgets its node."""
    cluster.on("phone-4", "docker swarm leave")
    ask(cluster, "docker node rm --force phone-4")
    manager = advertised(cluster, "phone-3")
    token = ask(cluster, "docker swarm join-token --quiet manager").strip()
    cluster.on("phone-4", REFUSE_REGISTRATION.format(manager=manager))
    try:
        cluster.on("phone-4", f"! docker swarm join --token {token} {manager}")
    finally:
        cluster.on("phone-4", "nft delete table ip cut")
    assert members(cluster)[""].startswith("manager active unknown")
    assert may_be_drained(cluster, "phone-2")
    switch_off(cluster, "phone-3")
    try:
        status = cluster.operations("status").output
        assert "The swarm also lists" in status
        assert MAJORITY_LOST not in status
        assert "2 of 3 managers answer" in cluster.operations("recover", "phone-1").output
    finally:
        cluster.lab("start", "phone-3").ok()
    settle(cluster)


def test_a_worker_that_its_firewall_keeps_from_being_promoted_is_a_worker_again(cluster):
    cluster.on("phone-4", REFUSE_MANAGERS)
    try:
        configure(cluster, {**USUAL, "phone-3": "worker", "phone-4": "manager"})
        failed = cluster.up()
        assert failed.status != 0
        assert "phone-4 did not become a manager" in failed.output
        configure(cluster, USUAL)
        settle(cluster)
    finally:
        cluster.on("phone-4", "nft delete table ip cut")


def test_a_phone_that_got_another_address_while_it_was_off_leaves_and_joins(cluster: Lab) -> None:
    before = node_id(cluster, "phone-4")
    old, new = _move(cluster, "phone-4")
    assert (
        f"phone-4: its address changes from {old} to {new}. Swarm cannot change a member's "
        "address, so the phone leaves the swarm and joins again"
    ) in cluster.pulumi("preview").ok().output
    readdress(cluster, "phone-4", new)
    try:
        # The managers refuse its new address, and its Docker still tells the old one.
        assert wait_for(lambda: " down " in members(cluster)["phone-4"], BACK_SECONDS)
        cluster.on("phone-4", "until docker info >/dev/null 2>&1; do sleep 0.5; done")
        assert advertised(cluster, "phone-4") == old
        settle(cluster)
        assert node_id(cluster, "phone-4") != before
        assert advertised(cluster, "phone-4") == new
    finally:
        readdress(cluster, "phone-4", old)


def test_a_phone_in_an_old_swarm_is_taken_out_of_it_but_not_out_of_one_that_it_manages(
    cluster: Lab,
) -> None:
    make_whole(cluster, THREE)
    for phone in ("phone-4", "phone-5"):
        switch(cluster, phone, "start", "docker")
        cluster.on(phone, "until docker info >/dev/null 2>&1; do sleep 0.5; done")
    configure(cluster, {**USUAL, "phone-5": "worker"})
    # Not the phone whose firewall keeps every swarm out that is not the lab's.
    address = cluster.value("phones")["phone-5"]["address"]
    cluster.on("phone-5", f"docker swarm init --advertise-addr {address}")
    token = cluster.on("phone-5", "docker swarm join-token --quiet worker").strip()
    cluster.on("phone-4", f"docker swarm join --token {token} {address}:2377")
    refused = cluster.up()
    assert refused.status != 0
    assert "phone-5 manages a different swarm (" in refused.output
    assert "If nobody needs that swarm, run `docker swarm leave --force` on" in refused.output
    cluster.on("phone-5", "docker swarm leave --force")
    settle(cluster)


def _move(lab: Lab, phone: str) -> tuple[str, str]:
    """Gives the phone another address in the configuration; the one before, and that one."""
    phones = lab.value("phones")
    old: str = phones[phone]["address"]
    new = f"{old.rpartition('.')[0]}.9{phone[-1]}"
    phones[phone]["address"] = new
    lab.configure(stacks=small_swarm.STACKS, phones=phones)
    return old, new
