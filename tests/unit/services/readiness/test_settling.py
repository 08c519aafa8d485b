"""A change of membership is over when the tasks that it moves run."""

from __future__ import annotations

from typing import Any

import pytest

from components.remote.engine_api import Engine, NoLeaderError
from components.remote.ssh import PhoneError
from components.services.readiness import settling


def service(name: str, replicas: int, **update: str) -> dict[str, Any]:
    return {
        "ID": f"id-{name}",
        "Spec": {
            "Name": name,
            "TaskTemplate": {},
            "Mode": {"Replicated": {"Replicas": replicas}},
        },
        "UpdateStatus": update,
    }


def task(name: str, state: str, *, desired: str = "running", error: str = "") -> dict[str, Any]:
    return {
        "ID": f"{name}-{state}",
        "ServiceID": f"id-{name}",
        "DesiredState": desired,
        "Spec": {},
        "Status": {"State": state, "Err": error},
    }


class Manager(Engine):
    """Answers with one list of tasks after the other, the last one for ever."""

    def __init__(self, services: list[dict[str, Any]], *looks: list[dict[str, Any]]) -> None:
        self.services = services
        self.looks = list(looks)
        self.asked = 0
        self.unheard_for = 0
        self.leaderless_for = 0
        self.state = "ready"
        self.described = {"Hostname": "phone"}

    def get(self, path: str, **_query: Any) -> Any:
        if self.leaderless_for:
            self.leaderless_for -= 1
            raise NoLeaderError("phone-1", 503, "no leader")
        if path == "/nodes":
            state = "unknown" if self.asked < self.unheard_for else self.state
            spec = {"Labels": {"cloudlet.phone": "phone-2"}}
            return [
                {"ID": "n", "Spec": spec, "Description": self.described, "Status": {"State": state}}
            ]
        if path == "/services":
            return self.services
        self.asked += 1
        return self.looks.pop(0) if len(self.looks) > 1 else self.looks[0]


pytestmark = pytest.mark.usefixtures("clock")


def test_a_node_whose_join_never_ended_is_not_waited_for() -> None:
    manager = Manager([service("web", 1)], [task("web", "running")])
    manager.unheard_for, manager.described = 1000, {}
    settling.await_tasks(manager)
    assert manager.asked == settling.STABLE_POLLS


def test_a_task_that_swarm_will_start_after_a_delay_is_waited_for() -> None:
    delayed = [task("web", "running"), task("web", "ready", desired="ready")]
    manager = Manager([service("web", 2)], delayed, delayed, [task("web", "running")] * 2)
    settling.await_tasks(manager)
    assert manager.asked == 2 + settling.STABLE_POLLS


@pytest.mark.parametrize(
    ("found", "own"),
    [
        (service("web", 1), [task("web", "pending", error="no suitable node")]),
        (service("web", 1, State="updating"), []),
        (service("web", 1, State="rollback_completed"), []),
        ({**service("web", 1), "Spec": {"Name": "web", "Mode": {"ReplicatedJob": {}}}}, []),
    ],
)
def test_what_cannot_get_its_tasks_now_is_not_waited_for(
    found: dict[str, Any], own: list[dict[str, Any]]
) -> None:
    assert settling.services_lacking_tasks([found], own) == set()


def test_a_service_that_does_not_come_to_run_is_named_and_waited_for_once(
    capsys: pytest.CaptureFixture[str],
) -> None:
    manager = Manager([service("web", 1), service("db", 1)], [task("db", "running")])
    settling.await_tasks(manager)
    assert "web: still not ready 60 s after phones joined or left" in capsys.readouterr().out
    asked = manager.asked
    settling.await_tasks(manager)
    assert manager.asked == asked + settling.STABLE_POLLS
    assert capsys.readouterr().out == ""


@pytest.mark.parametrize(
    "meanwhile", [task("web", "running"), task("web", "pending", error="no suitable node")]
)
def test_the_tasks_count_only_when_a_new_leader_has_heard_from_the_phones(meanwhile) -> None:
    looks = [[meanwhile]] * 5 + [[task("web", "starting")], [task("web", "running")]]
    manager = Manager([service("web", 1)], *looks)
    manager.unheard_for = 5
    settling.await_tasks(manager)
    assert manager.asked == 6 + settling.STABLE_POLLS


def test_a_phone_that_stays_unheard_is_named_and_waited_for_once(capsys) -> None:
    manager = Manager([service("web", 1)], [task("web", "running")])
    manager.unheard_for = 10_000
    settling.await_tasks(manager)
    assert "phone-2: " in capsys.readouterr().out
    asked = manager.asked
    settling.await_tasks(manager)
    assert manager.asked == asked + settling.STABLE_POLLS


def test_an_election_does_not_end_the_wait_for_tasks() -> None:
    manager = Manager([service("web", 1)], [], [task("web", "running")])
    manager.leaderless_for = 3
    settling.await_tasks(manager)
    assert manager.asked == 1 + settling.STABLE_POLLS


@pytest.mark.parametrize("services", [[], [service("idle", 0)]])
def test_no_task_is_asked_for_if_no_service_wants_one(services) -> None:
    manager = Manager(services, [])
    settling.await_tasks(manager)
    assert manager.asked == 0


def test_a_manager_that_ceases_to_answer_fails_no_membership(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    manager = Manager([service("web", 1)], [])

    def silent(_path: str, **_query: Any) -> Any:
        raise PhoneError("phone-1 is silent")

    monkeypatch.setattr(manager, "get", silent)
    settling.await_tasks(manager)


@pytest.mark.parametrize(
    ("policy", "lacking"), [({}, {"agent"}), ({"Delay": 86_400 * 10**9}, set())]
)
def test_a_global_task_is_waited_for_if_it_starts_again_soon(policy, lacking) -> None:
    agent = service("agent", 0) | {"ServiceStatus": {"DesiredTasks": 0}}
    agent["Spec"] |= {"Mode": {"Global": {}}, "TaskTemplate": {"RestartPolicy": policy}}
    delayed = task("agent", "ready", desired="ready") | {"Spec": {"RestartPolicy": policy}}
    assert settling.services_lacking_tasks([agent], [delayed]) == lacking


def test_a_volumes_label_does_not_wait_for_a_broken_service_without_that_volume(capsys):
    manager = Manager([service("web", 1), service("db", 1)], [task("db", "running")])
    settling.await_tasks(manager, ["db"])
    assert not capsys.readouterr().out


@pytest.mark.parametrize(("state", "waits"), [("ready", True), ("down", False)])
def test_a_port_is_waited_for_only_if_the_old_task_can_stop(state, waits):
    old = task("web", "running", desired="shutdown") | {"NodeID": "n"}
    new = task("web", "pending", error="host-mode port already in use on 1 node")
    manager = Manager([service("web", 1)], [old, new])
    manager.state = state
    settling.await_tasks(manager)
    assert (manager.asked > settling.STABLE_POLLS) == waits
