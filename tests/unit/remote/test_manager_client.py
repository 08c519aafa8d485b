"""Each kind of call to a manager survives one fault at any of its requests, and works once."""

from itertools import count

import pytest

from components.members import node_certificates, swarm_init
from components.remote import host_cache
from components.remote.engine_api import EngineError, NoLeaderError
from components.remote.manager_client import OUTAGE_TIMEOUT_SECONDS
from components.remote.ssh import NoAnswerError
from components.remote.swarm_api import (
    NoManagerError,
    delete_node,
    force_update,
    manager_of,
    update_node,
    update_spec,
)
from components.run import begin_run
from components.services import rollback
from components.services.sending import update_service
from tests.support.unsteady_swarm import ACCESS, FAULTS, HOSTS, KINDS, UnsteadySwarm

SETTINGS = {"heartbeat": "5000000000", "certificate_expiry": "3600000000000"}


def service(image):
    task = {"ContainerSpec": {"Image": image}}
    return {
        "Name": "web",
        "Labels": {},
        "Mode": {"Replicated": {"Replicas": 1}},
        "TaskTemplate": task,
    }


def reads(kind):
    def call(swarm, manager):
        key = swarm.add(kind, {"Name": "one"})
        assert manager.get(f"/{kind}") == [swarm.objects[kind][key]]
        assert manager.get(f"/{kind}/{key}") == swarm.objects[kind][key]
        return []

    return call


def creates(kind):
    def call(swarm, manager):
        answer = manager.post(f"/{kind}/create", {"Name": "one", "Labels": {"stack": "app"}})
        assert [answer["Id" if kind == "networks" else "ID"]] == [*swarm.objects[kind]]
        return [f"/{kind}/create"]

    return call


def deletes(kind):
    def call(swarm, manager):
        path = f"/{kind}/{swarm.add(kind, {'Name': 'one'})}"
        manager.delete(path)
        return [path]

    return call


def removes_node(swarm, manager):
    delete_node(manager, key := swarm.add("nodes", {}))
    return [f"/nodes/{key}"]


def promotes_node(swarm, manager):
    key = swarm.add("nodes", {"Role": "worker"})
    update_node(manager, key, lambda spec: spec.update(Role="manager"))
    return [f"/nodes/{key}/update"]


def restarts_service(swarm, manager):
    key = swarm.add("services", service("old"))
    update_spec(manager, f"/services/{key}", force_update)
    return [f"/services/{key}/update"]


def sends_spec(swarm, manager):
    key = swarm.add("services", service("old"))
    update_service(manager, "web", service("new"), "", restarts=True)
    assert swarm.objects["services"][key]["PreviousSpec"] == service("old")
    return [f"/services/{key}/update"]


def rolls_back(swarm, manager):
    item = swarm.objects["services"][swarm.add("services", service("new"))]
    item.update(PreviousSpec=service("old"), UpdateStatus={"State": "paused"})
    rollback._start_rollback(manager, "web", has_crashed=False)
    assert item["Spec"] == service("old")
    return ["/services/web/update"]


def rotates_tokens(_swarm, manager):
    swarm_init._update(manager, {"settings": SETTINGS, "token_epoch": 1}, rotate=True)
    return ["/swarm/update"]


def renews_certificate(_swarm, manager):
    assert node_certificates.rotate(manager)
    return ["/swarm/update"]


# Each returns the changes that the swarm must have accepted.
CALLS = {
    **{
        f"{make.__name__} {kind}": make(kind)
        for make in (reads, creates, deletes)
        for kind in KINDS
    },
    **{call.__name__: call for call in (removes_node, promotes_node, restarts_service, sends_spec)},
    **{call.__name__: call for call in (rolls_back, rotates_tokens, renews_certificate)},
}


@pytest.fixture
def swarm(monkeypatch, clock):
    return UnsteadySwarm(monkeypatch, clock)


@pytest.mark.parametrize("fault", FAULTS)
@pytest.mark.parametrize("call", CALLS)
def test_a_call_survives_a_fault_and_does_its_work_once(monkeypatch, clock, call, fault):
    for request in count(1):
        begin_run()
        swarm = UnsteadySwarm(monkeypatch, clock)
        with manager_of(ACCESS) as manager:
            before = swarm.requests
            swarm.fail(fault, request=request)
            assert CALLS[call](swarm, manager) == swarm.changes, request
        if swarm.requests - before < request:
            break
    assert request > 1


@pytest.mark.parametrize("kind", KINDS)
def test_a_real_error_fails_at_once(swarm, clock, kind):
    swarm.add(kind, {"Name": "one"})
    with manager_of(ACCESS) as manager:
        with pytest.raises(EngineError, match="already exists"):
            manager.post(f"/{kind}/create", {"Name": "one"})
        with pytest.raises(EngineError, match="not found"):
            manager.delete(f"/{kind}/other")
    assert clock.now == 0


@pytest.mark.parametrize("kind", KINDS)
def test_a_repeated_create_does_not_take_somebody_elses_object(swarm, kind):
    swarm.add(kind, {"Name": "one", "Labels": {"stack": "theirs"}})
    with manager_of(ACCESS) as manager:
        swarm.fail("timeout")
        with pytest.raises(EngineError, match="already exists"):
            manager.post(f"/{kind}/create", {"Name": "one", "Labels": {"stack": "app"}})


def test_a_lost_quorum_ends_with_the_next_steps_and_is_awaited_once(swarm, clock):
    with manager_of(ACCESS) as manager:
        swarm.off, swarm.leaderless_until = {"b", "c"}, float("inf")
        for _ in range(3):
            with pytest.raises(NoManagerError, match=r"lost the majority.*Start the managers"):
                delete_node(manager, "one")
    assert clock.now == pytest.approx(OUTAGE_TIMEOUT_SECONDS, abs=1)


def test_a_request_that_always_times_out_ends_with_that_error(swarm, clock, monkeypatch):
    key, serve = swarm.add("nodes", {}), swarm._serve

    def refuse_writes(phone, method, *request):
        if method != "GET":
            clock.now += 20
            raise NoLeaderError(phone, 500, "code = DeadlineExceeded")
        return serve(phone, method, *request)

    monkeypatch.setattr(swarm, "_serve", refuse_writes)
    with manager_of(ACCESS) as manager, pytest.raises(NoLeaderError, match="The phone is slow"):
        delete_node(manager, key)
    assert clock.now < 2 * OUTAGE_TIMEOUT_SECONDS


@pytest.mark.parametrize("fault", ["timeout", "lost reply", "dead manager"])
def test_a_question_to_a_registry_survives_a_fault_of_the_manager(swarm, fault):
    swarm.objects["distribution"] = {"busybox": {"Descriptor": {}}}
    with manager_of(ACCESS) as manager:
        swarm.fail(fault)
        assert manager.get("/distribution/busybox/json") == {"Descriptor": {}}


def test_a_registry_that_hangs_is_asked_only_twice(swarm, clock, monkeypatch):
    serve, asked = swarm._serve, []

    def hang(phone, method, path, *request):
        if path.startswith("/distribution/"):
            asked.append(path)
            clock.now += 30
            raise NoAnswerError(f"{phone}: Docker did not answer")
        return serve(phone, method, path, *request)

    monkeypatch.setattr(swarm, "_serve", hang)
    with manager_of(ACCESS) as manager, pytest.raises(NoAnswerError):
        manager.get("/distribution/busybox/json")
    assert len(asked) == 2


def test_the_only_manager_may_drop_off_the_wifi_for_a_while(swarm, clock):
    clock.on_sleep = lambda: clock.now > 40 and swarm.off.clear()
    with manager_of(ACCESS | {"managers": ACCESS["managers"][:1]}) as manager:
        swarm.fail("dead manager")
        assert manager.get("/nodes") == []


def test_a_lab_that_was_off_from_the_start_is_not_awaited(swarm, clock):
    swarm.off = {"a", "b", "c"}
    with pytest.raises(NoManagerError, match="no manager of the swarm answers"), manager_of(ACCESS):
        pass
    assert clock.now == 0


def test_a_command_that_only_reads_repeats_nothing(monkeypatch, clock):
    swarm = UnsteadySwarm(monkeypatch, clock, allows_stalls=False)
    with manager_of(ACCESS) as manager:
        swarm.fail("lost leader")
        with pytest.raises(NoLeaderError):
            manager.get("/nodes")
    assert clock.now == 0


def test_a_question_about_one_phones_containers_goes_to_no_other_manager(swarm, monkeypatch):
    key = swarm.add("nodes", {"Labels": {"cloudlet.phone": HOSTS[0].name}})
    monkeypatch.setattr(host_cache, "engine", swarm._engine)
    with manager_of(ACCESS) as manager, host_cache.engine_of_node(manager, key) as phone:
        swarm.fail("dead manager")
        manager.get("/nodes")
        assert (manager.phone, phone.phone) == ("b", "a")
