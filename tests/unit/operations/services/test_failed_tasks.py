"""`ps`, `status` and `logs` with the tasks in Swarm's history."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet.operations.monitoring.service_problems import TaskFailure, of_services
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import failed_tasks, logs, ps
from components.remote.ssh import PhoneError
from components.services.readiness.waiting import progress_of
from components.services.rollback import resume
from tests.support.swarm_answers import NOW, service, swarm, task, time

KILLED = "task: non-zero exit (137)"
SUSPECTED = f"{KILLED}; it was killed, perhaps because it ran out of memory (limit 16M)"
OUT_OF_MEMORY = {"State": {"OOMKilled": True}}


def limited(megabytes):
    web = service("shop_web")
    web["Spec"]["TaskTemplate"]["Resources"] = {"Limits": {"MemoryBytes": megabytes << 20}}
    return web


WEB = limited(16)


def at(ago, state, desired="shutdown", of=WEB, phone=1):
    error = KILLED if state == "failed" else ""
    made = task(of, phone, state, desired=desired, error=error, ago=ago)
    return made | {"ID": f"t{ago}", "CreatedAt": time(ago), "Slot": 1}


@pytest.fixture
def ask(monkeypatch):
    def run(found, answer):
        phone = Mock(get=Mock(side_effect=[answer]))
        monkeypatch.setattr(failed_tasks, "engine", lambda _host: nullcontext(phone))
        hosts = {"phone-1": SimpleNamespace(name="phone-1")}
        return failed_tasks.with_causes(hosts, found, failed_tasks.newest(found))

    return run


@pytest.mark.parametrize("logged", [(), (22, 12, 2)], ids=["once", "in a loop"])
@pytest.mark.parametrize(
    ("megabytes", "answer", "error"),
    [
        (16, OUT_OF_MEMORY, "out of memory (limit 16M)"),
        (0, OUT_OF_MEMORY, "out of memory (no limit)"),
        (16, {"State": {"OOMKilled": False}}, SUSPECTED),
        (0, {"State": {"OOMKilled": False}}, KILLED),
        (0, PhoneError("off"), KILLED),
    ],
)
def test_memory_is_blamed_only_where_docker_reports_it(ask, megabytes, answer, error, logged):
    web = limited(megabytes)
    found = ask(swarm([web], [at(1, "ready", "ready", web), at(2, "failed", of=web)]), answer)
    failures = [
        TaskFailure(service_id=web["ID"], phone="phone-1", at=NOW - ago, ago=ago, error=KILLED)
        for ago in logged
    ]
    (problem,) = of_services(found, RecordedState(), failures)
    assert f"with: {error};" in problem.message
    records = ps.records(found, RecordedState())
    assert [it["state"] for it in records[0]["tasks"]] == ["ready"]
    assert ps.failures_table(records, NOW)[1].endswith(error)


@pytest.mark.parametrize(("megabytes", "notes"), [(16, 1), (64, 0)])
def test_ps_names_a_lack_of_memory_until_the_limit_changes(ask, megabytes, notes):
    web = limited(megabytes)
    found = ask(swarm([web], [at(1, "running", "running", web), at(9, "failed")]), OUT_OF_MEMORY)
    assert len([*ps.memory_notes(found, NOW)]) == notes


def test_a_failure_from_which_a_replica_has_recovered_is_not_why_it_starts_now():
    found = swarm([WEB], [at(1, "starting", "running"), at(900, "failed"), at(5, "shutdown")])
    assert ps.records(found, RecordedState())[0]["state"] == "starting"
    (problem,) = of_services(found, RecordedState())
    assert KILLED not in problem.message


def test_a_log_ends_with_the_newest_task_and_skips_old_ones_on_a_phone_that_is_off():
    tasks = [at(1, "running", "running"), at(5, "failed"), at(9, "failed")]
    found = swarm([WEB], [*tasks, at(7, "failed", phone=2)], state="down")
    assert logs._in_order("shop_web", found) == ["old:t9", "old:t5", "t1"]


@pytest.mark.parametrize(
    ("state", "phone"), [("running", 2), ("orphaned", 3)], ids=["off", "removed"]
)
def test_a_log_skips_the_task_whose_end_a_dead_phone_has_never_reported(state, phone):
    found = swarm([WEB], [at(1, "running", "running"), at(7, state, phone=phone)], state="down")
    assert logs._in_order("shop_web", found) == ["t1"]


@pytest.mark.parametrize(
    ("state", "desired"), [("running", "shutdown"), ("running", "remove"), ("starting", "complete")]
)
def test_a_log_includes_a_stopping_task_and_a_jobs_starting_task(state, desired):
    found = swarm([WEB], [at(1, "running", "running"), at(5, state, desired), at(9, "failed")])
    assert logs._in_order("shop_web", found) == ["old:t9", "old:t5", "t1"]


PORT_IN_USE = "host-mode port already in use on 1 node"
NO_NODE = f"no suitable node (1 node not available for new tasks; {PORT_IN_USE})"


@pytest.mark.parametrize(
    ("state", "error", "shown", "requests"),
    [("down", NO_NODE, NO_NODE, 3), ("ready", NO_NODE, "", 3), ("ready", PORT_IN_USE, "", 2)],
    ids=["off", "drained", "stopping"],
)
def test_a_dead_phones_task_hides_no_port_conflict(state, error, shown, requests):
    tasks = [task(WEB, 1, "pending", error=error), at(9, "running", phone=2)]
    assert swarm([WEB], tasks, state=state).services[0].waiting == shown
    node = {"ID": "id-phone-2", "Status": {"State": state}, "Description": {"Hostname": "phone-2"}}
    manager = Mock(get=Mock(side_effect=[[WEB], tasks, [node]]))
    assert progress_of(manager, "shop_web").waiting == shown
    assert manager.get.call_count == requests


@pytest.mark.parametrize(
    ("state", "phone_state", "shown"),
    [
        ("running", "down", "failed"),
        ("starting", "down", "failed"),
        ("orphaned", "down", "failed"),
        ("running", "ready", "starting"),
        ("complete", "down", "done"),
    ],
)
def test_a_task_lost_with_its_phone_is_reported_but_not_repeated(state, phone_state, shown):
    once = service("shop_web", restart="none")
    tasks = [at(9, state, of=once, phone=2)]
    found = swarm([once], tasks, state=phone_state)
    assert ps.records(found, RecordedState())[0]["state"] == shown
    node = {"ID": "id-phone-2", "Status": {"State": phone_state}}
    manager = Mock(get=Mock(side_effect=[once, [once], tasks, [node]]))
    resume(manager, "shop_web", as_seen=False, rolls_back=False)
    manager.post.assert_not_called()


@pytest.mark.parametrize("update", ["rollback_completed", "rollback_paused", "paused"])
@pytest.mark.parametrize(("restart", "shown"), [("none", "failed"), ("any", "restarting")])
def test_a_failure_after_a_failed_update_is_reported_with_its_error(update, restart, shown):
    web = service("shop_web", restart=restart) | {"UpdateStatus": {"State": update}}
    discarded = at(60, "failed", of=web)
    discarded["Spec"] = {"ContainerSpec": {"Image": "shop/web:2"}}
    found = swarm([web], [discarded, at(9, "failed", of=web)])
    assert ps.records(found, RecordedState())[0]["state"] == shown
    assert found.services[0].error == KILLED


def test_after_a_failed_rollback_a_given_up_task_has_both_remedies():
    web = service("shop_web", restart="none") | {"UpdateStatus": {"State": "rollback_paused"}}
    found = swarm([web], [at(9, "failed", of=web)])
    [problem] = of_services(found, RecordedState(stacks={"shop_web": "shop"}))
    assert "VOLUMES=shop" in problem.message
    # The rollback may be weeks old, and this failure may have a different cause.
    assert problem.message.index("make restart") < problem.message.index("make restore")


@pytest.mark.parametrize(("restart", "shown"), [("none", "failed"), ("any", "restarting")])
def test_a_replica_that_a_paused_rollback_has_not_reached_keeps_its_error(restart, shown):
    web = service("shop_web", restart=restart) | {"UpdateStatus": {"State": "rollback_paused"}}
    discarded = at(9, "failed", of=web)
    discarded["Spec"] = discarded["Spec"] | {"ContainerSpec": {"Image": "shop/web:2"}}
    found = swarm([web], [discarded])
    assert found.services[0].error == KILLED
    assert ps.records(found, RecordedState())[0]["state"] == shown
