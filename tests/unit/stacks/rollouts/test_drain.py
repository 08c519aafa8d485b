"""A service is deleted only when Swarm's list of its tasks rests; else dockerd may crash."""

from __future__ import annotations

from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from components.compose.identifiers import NAMESPACE_LABEL
from components.remote.ssh import PhoneError
from components.services import leftovers, task_history
from components.stacks.rollouts import drain
from tests.support.fake_manager import ACCESS, Manager


def task(name, state, desired="shutdown", node="n1"):
    return {"ID": name, "NodeID": node, "Status": {"State": state}, "DesiredState": desired}


class Swarm(Manager):
    """Has the service shop_web. Each look at its tasks takes the next of ``lists``. The first
    list comes twice, because the first look only checks that Swarm has followed the stop."""

    def __init__(self, mode, *lists):
        spec = {
            "Name": "shop_web",
            "Labels": {NAMESPACE_LABEL: "shop"},
            "Mode": mode,
            "TaskTemplate": {"Networks": [{"Target": "n"}]},
        }
        self.service = {"ID": "id1", "Version": {"Index": 1}, "Spec": spec}
        self.lists = [*lists[:1], *lists]
        self.unseen_at_delete = None
        super().__init__(
            services=[self.service],
            services__id1=self.service,
            services__shop_web=self.service,
            nodes=[{"ID": "dead", "Status": {"State": "down"}}],
            tasks=lambda _: self.lists.pop(0),
            containers__json=[],
        )

    def delete(self, path):
        assert path == "/services/id1"
        self.unseen_at_delete = len(self.lists)


@pytest.fixture
def delete(monkeypatch, clock):
    def run(swarm, service_id, is_retained=False):
        service = {"type": "docker:index/service:Service", "urn": "web", "id": service_id}
        init = {
            "type": "pulumi-python:dynamic/cloudlet:SwarmInit",
            "urn": "init",
            "id": ACCESS["swarm_id"],
        }
        saved = [init, service | {"retainOnDelete": is_retained}]
        monkeypatch.setattr(drain.targeting, "state", lambda: saved)
        monkeypatch.setattr(drain, "manager_of", lambda _: nullcontext(swarm))
        props = {"service": "shop_web", "service_id": service_id, **ACCESS}
        monkeypatch.setattr(drain, "recorded_inputs", lambda: props)
        made = drain.DrainProvider().create(props)
        drain.DrainProvider().delete(made.id, made.outs)

    return run


def test_a_removed_service_is_stopped_and_then_deleted(delete):
    swarm = Swarm({"Replicated": {"Replicas": 2}}, [task("a", "running", "remove")], [])
    delete(swarm, "id1", is_retained=True)
    assert swarm.unseen_at_delete == 0


def test_a_service_is_not_forgotten_while_no_manager_answers(delete, monkeypatch):
    swarm = Swarm({"Global": {}})
    monkeypatch.setattr(swarm, "get", Mock(side_effect=PhoneError("pixel: is off")))
    with pytest.raises(PhoneError):
        delete(swarm, "id1", is_retained=True)
    monkeypatch.setattr(drain.targeting, "is_swarm_lost", lambda _: True)
    delete(swarm, "id1", is_retained=True)


def test_an_older_states_service_only_stops_and_leaves_its_networks(delete):
    removed = [task("a", "failed", "remove")]
    swarm = Swarm({"Replicated": {"Replicas": 2}}, [task("a", "starting")], removed, removed, [])
    delete(swarm, "id1")
    assert swarm.lists == []
    assert swarm.service["Spec"]["Mode"] == {"Replicated": {"Replicas": 0}}
    assert swarm.service["Spec"]["TaskTemplate"] == {}
    assert swarm.unseen_at_delete is None


def test_a_drain_waits_until_the_history_is_trimmed_but_not_for_a_dead_phone(delete):
    old, new, dead = task("a", "failed"), task("b", "failed"), task("c", "running", node="dead")
    swarm = Swarm({"Global": {}}, [old, new, dead], [new, dead], [new, dead])
    delete(swarm, "id1")
    assert swarm.lists == []


@pytest.fixture
def slow_polls(monkeypatch, clock):
    """Two seconds pass between two looks at the tasks."""
    get = Swarm.get

    def slow_get(swarm, path, **query):
        clock.now += 1.5 if path == "/tasks" else 0
        return get(swarm, path, **query)

    monkeypatch.setattr(Swarm, "get", slow_get)


def test_a_task_that_swarm_forgets_to_drop_delays_a_removal_only_for_seconds(delete, slow_polls):
    swarm = Swarm({"Replicated": {"Replicas": 1}}, *[[task("a", "rejected", "remove")]] * 4)
    delete(swarm, "id1")
    assert swarm.lists == []


def test_a_service_that_still_gets_new_tasks_is_scaled_again(delete, slow_polls):
    restarts = [[task(name, "pending", "ready")] for name in "abc"]
    swarm = Swarm({"Replicated": {"Replicas": 1}}, *restarts, [], [])
    delete(swarm, "id1")
    # The last update takes the service out of its networks.
    assert [spec["Mode"]["Replicated"]["Replicas"] for _, spec, _ in swarm.sent] == [0, 0, 0]


def test_a_job_that_failed_is_stopped_and_then_deleted(delete):
    swarm = Swarm({"ReplicatedJob": {}}, [task("a", "running", "remove")], [])
    delete(swarm, "")
    assert swarm.unseen_at_delete == 0
    assert swarm.service["Spec"]["TaskTemplate"]["Placement"]["Constraints"]


def test_a_service_that_took_the_name_of_a_job_stays(delete):
    swarm = Swarm({"Replicated": {"Replicas": 2}})
    delete(swarm, "")
    assert (swarm.sent, swarm.unseen_at_delete) == ([], None)


@pytest.mark.parametrize("is_retained", [False, True])
def test_a_service_that_is_gone_already_is_no_failure(delete, is_retained):
    swarm = Swarm({"Global": {}})
    delete(swarm, "removed-by-hand", is_retained=is_retained)
    assert swarm.sent == []


def test_the_service_of_a_killed_up_is_stopped_before_it_is_deleted():
    swarm = Swarm({"Replicated": {"Replicas": 1}}, [task("a", "failed", "remove")], [])
    leftovers.clear(swarm, "services", "shop_web", "shop")
    assert swarm.unseen_at_delete == 0


class WithHistory(Swarm):
    """Has old tasks that Swarm would not restart, so each update removes one."""

    def __init__(self, replicas):
        super().__init__({"Replicated": {"Replicas": replicas}})
        self.service["Spec"]["TaskTemplate"]["RestartPolicy"] = {"Condition": "none"}
        self.old = [task("a", "shutdown"), task("b", "failed"), task("c", "pending", node=None)]

    def get(self, path, **query):
        if path in ("/tasks", "/containers/json"):
            return self.old[len(self.sent) :]
        return super().get(path, **query)


def test_old_tasks_do_not_delay_a_removal(delete, capsys):
    swarm = WithHistory(replicas=1)
    delete(swarm, "id1")
    assert swarm.get("/containers/json") == []
    assert "still run" not in capsys.readouterr().out


@pytest.mark.parametrize(("replicas", "left"), [(0, 0), (1, 3)])
def test_only_a_stopped_service_loses_the_old_tasks_that_could_block_it(clock, replicas, left):
    swarm = WithHistory(replicas)
    task_history.clear_before_start(swarm, swarm.service["Spec"])
    assert len(swarm.get("/tasks")) == left
