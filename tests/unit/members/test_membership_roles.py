"""Promotion and demotion: in place, one after the other, and with the majority kept."""

from __future__ import annotations

from typing import Any

import pytest

from components.members import leaving
from components.members.leaving import DROP_OUT_TIMEOUT_SECONDS
from components.remote.ssh import PhoneError
from tests.support.fake_swarm import Swarm
from tests.support.membership_samples import PROVIDER, props, three_managers

pytestmark = pytest.mark.usefixtures("clock")


@pytest.fixture
def swarm(monkeypatch: pytest.MonkeyPatch) -> Swarm:
    return three_managers(monkeypatch)


def test_promotion_happens_in_place(swarm: Swarm) -> None:
    PROVIDER.update("d", props("w1"), props("w1", "manager"))
    assert swarm.nodes["d"].role == "manager"
    assert not any("join" in line for line in swarm.log)


def test_a_promotion_that_was_cut_off_is_seen_and_waited_for(swarm: Swarm, clock) -> None:
    swarm.nodes["c"].votes = False
    seen = PROVIDER.read("c", props("m3", "manager")).outs
    assert seen is not None
    assert PROVIDER.diff("c", seen, props("m3", "manager")).changes
    clock.on_sleep = lambda: setattr(swarm.nodes["c"], "votes", True)
    PROVIDER.update("c", seen, props("m3", "manager"))
    assert swarm.nodes["c"].votes


def test_a_manager_that_does_not_vote_yet_is_demoted_when_it_does(
    swarm: Swarm, monkeypatch: pytest.MonkeyPatch, clock
) -> None:
    swarm.nodes["c"].votes = False
    orders: list[bool] = []
    update_node = leaving.update_node

    def order(*arguments: Any) -> None:
        orders.append(swarm.nodes["c"].votes)
        update_node(*arguments)

    monkeypatch.setattr(leaving, "update_node", order)
    clock.on_sleep = lambda: setattr(swarm.nodes["c"], "votes", True)
    PROVIDER.update("c", props("m3", "manager"), props("m3", leaders=["m1", "m2"]))
    assert orders == [True]
    assert swarm.nodes["c"].role == "worker"


@pytest.mark.parametrize("listed_state", ["ready", "down"])
@pytest.mark.parametrize("role", ["worker", "manager"])
def test_after_a_failed_promotion_refresh_and_up_give_either_role(swarm, listed_state, role):
    swarm.nodes["d"].votes = False
    for _ in range(2):
        with pytest.raises(PhoneError, match=r"did not become a manager.*2377.*refresh"):
            PROVIDER.update("d", props("w1"), props("w1", "manager"))
        swarm.nodes["d"].listed_state, swarm.nodes["d"].own_state = listed_state, "error"
    seen = PROVIDER.read("d", props("w1")).outs
    assert PROVIDER.diff("d", seen, props("w1", role)).replaces
    PROVIDER.delete("d", seen)
    assert not swarm.nodes["d"].listed
    assert swarm.nodes[PROVIDER.create(props("w1", role)).id].role == role


def test_a_refresh_finds_the_failed_promotion_of_a_recorded_manager(swarm):
    node = swarm.nodes["d"]
    node.role, node.votes, node.own_state = "manager", False, "error"
    seen = PROVIDER.read("d", props("w1", "manager")).outs
    assert PROVIDER.diff("d", seen, props("w1", "manager")).replaces


def test_a_phone_whose_promotion_is_only_slow_keeps_its_node(swarm):
    swarm.nodes["d"].role, swarm.nodes["d"].votes = "manager", False
    seen = PROVIDER.read("d", props("w1")).outs
    assert not PROVIDER.diff("d", seen, props("w1", "manager")).replaces


def test_after_a_failed_promotion_the_printed_remedy_makes_a_worker_at_once(swarm, clock):
    swarm.nodes["d"].role, swarm.nodes["d"].votes = "manager", False
    with pytest.raises(PhoneError, match=r"shell.*w1.*docker swarm leave --force"):
        PROVIDER.update("d", props("w1"), props("w1"))
    swarm.nodes["d"].swarm = ""
    seen = PROVIDER.read("d", props("w1")).outs
    assert PROVIDER.diff("d", seen, props("w1")).replaces
    began = clock.now
    PROVIDER.delete("d", seen)
    assert clock.now - began < leaving.VOTE_TIMEOUT_SECONDS
    assert "d" not in swarm.nodes
    assert swarm.nodes[PROVIDER.create(props("w1")).id].role == "worker"


@pytest.mark.parametrize("is_on", [True, False])
def test_a_phone_whose_promotion_has_failed_can_be_removed(swarm, is_on):
    node = swarm.nodes["d"]
    node.role, node.votes, node.on = "manager", False, is_on
    PROVIDER.delete("d", props("w1"))
    assert "d" not in swarm.nodes or not node.listed
    assert ("w1: POST /swarm/leave" in swarm.log) == is_on


def test_a_phone_that_enters_raft_during_its_removal_does_not_leave(swarm, monkeypatch):
    node, update_node = swarm.nodes["d"], leaving.update_node
    node.role, node.votes = "manager", False

    def entering(*arguments):
        update_node(*arguments)
        node.votes = True

    monkeypatch.setattr(leaving, "update_node", entering)
    with pytest.raises(PhoneError, match="is a cluster manager"):
        PROVIDER.delete("d", {**props("w1"), "state": "left"})
    assert "w1: POST /swarm/leave" not in swarm.log


def test_a_phone_that_is_off_is_not_promoted(swarm: Swarm, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(leaving, "ROLE_TIMEOUT_SECONDS", 0.0)
    swarm.nodes["d"].on = False
    with pytest.raises(PhoneError, match="w1 is down, so it cannot become a manager"):
        PROVIDER.update("d", props("w1"), props("w1", "manager"))
    assert swarm.nodes["d"].role == "worker"


def test_a_phone_that_was_just_switched_on_is_waited_for(swarm: Swarm, clock) -> None:
    swarm.nodes["d"].on = False
    clock.on_sleep = lambda: setattr(swarm.nodes["d"], "on", True)
    PROVIDER.update("d", props("w1"), props("w1", "manager"))
    assert swarm.nodes["d"].role == "manager"


def test_a_dead_manager_that_is_to_go_goes_first_where_a_demotion_needs_it(swarm: Swarm) -> None:
    swarm.nodes["c"].on = False
    PROVIDER.update("b", props("m2", "manager"), props("m2", leaders=["m1"]))
    assert {key for key, node in swarm.nodes.items() if node.role == "manager"} == {"a"}


def test_a_dead_manager_and_a_running_one_both_become_workers(swarm: Swarm) -> None:
    swarm.nodes["c"].on = False
    for node, name in (("b", "m2"), ("c", "m3")):
        PROVIDER.update(node, props(name, "manager"), props(name, leaders=["m1"]))
    assert [swarm.nodes[node].role for node in "abc"] == ["manager", "worker", "worker"]


def test_demotion_that_would_lose_the_majority_is_refused_with_the_count_of_managers(
    swarm: Swarm,
) -> None:
    del swarm.nodes["c"]
    swarm.nodes["b"].on = False
    with pytest.raises(PhoneError, match=r"m1 stays a manager: .*majority"):
        PROVIDER.update("a", props("m1", "manager"), props("m1"))
    assert swarm.nodes["a"].role == "manager"


@pytest.mark.parametrize("stops_at", [0, 8])
def test_a_demoted_phone_that_swarm_calls_down_a_little_later_is_waited_for(
    swarm: Swarm, monkeypatch: pytest.MonkeyPatch, stops_at: int, clock
) -> None:
    """As measured: ready at first, down after three heartbeats, and back some seconds later."""

    def drop_out() -> None:
        swarm.nodes["c"].listed_state = "down" if 15 < clock.now - stops_at < 25 else "ready"

    monkeypatch.setattr(
        leaving, "swarm_state", lambda _: {"ControlAvailable": clock.now < stops_at}
    )
    monkeypatch.setattr(leaving, "DROP_OUT_TIMEOUT_SECONDS", DROP_OUT_TIMEOUT_SECONDS)
    clock.on_sleep = drop_out
    PROVIDER.update("c", props("m3", "manager"), props("m3", leaders=["m1", "m2"]))
    assert 25 <= clock.now - stops_at < 30


def test_a_dead_manager_is_demoted_without_a_wait_for_it(
    swarm: Swarm, capsys: pytest.CaptureFixture[str]
) -> None:
    swarm.nodes["c"].on = False
    PROVIDER.update("c", props("m3", "manager"), props("m3", leaders=["m1", "m2"]))
    assert swarm.nodes["c"].role == "worker"
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(
    ("name", "node", "old", "new"),
    [("m3", "c", "manager", "worker"), ("w1", "d", "worker", "manager")],
)
def test_a_role_change_restarts_only_portainers_agent(swarm, name, node, old, new) -> None:
    spec = {"Name": "portainer_agent", "Mode": {}, "TaskTemplate": {}}
    swarm.objects["services"] = [{"ID": "s", "Spec": spec}]
    swarm.images = {
        "agent": "docker.io/portainer/agent:2@sha256:00",
        "other": "my/notportainer/agent",
    }
    PROVIDER.update(node, props(name, old), props(name, old, availability="pause"))
    assert not [line for line in swarm.log if "/stop" in line]
    PROVIDER.update(node, props(name, old), props(name, new))
    stops = [line for line in swarm.log if "/stop" in line]
    assert stops == [f"{name}: POST /containers/agent/stop"]
