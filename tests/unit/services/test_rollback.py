"""What `up` says about the old version after a rollback, and how long it waits for it."""

import pytest

from components.services import rollback
from tests.support import swarm_answers
from tests.support.fake_manager import Manager

NAME = "shop_web"
REPLICATED, GLOBAL = {"Replicated": {"Replicas": 1}}, {"Global": {}}
RUNS, FAILS = "the old version runs again", "the old version does not start either"


class Swarm:
    """A service that has its old spec again."""

    def __init__(self, clock):
        self.service = swarm_answers.service(NAME)
        self.service["UpdateStatus"] = {"State": "rollback_completed"}
        self.spec = self.service["Spec"]
        self.clock, self.began = clock, clock.now

    @property
    def seconds(self):
        return self.clock.now - self.began

    def task(self, state="running", desired="running", phone=1, error="", **more):
        task = swarm_answers.task(self.service, phone, state, desired=desired, error=error) | more
        if "Global" in self.spec["Mode"]:
            del task["Slot"]
        return task

    def failed(self, **more):
        return self.task("failed", "shutdown", **{"error": "exit (1)", "ID": "failed"} | more)

    def given_up_in_new_version(self, phone=1):
        template = self.spec["TaskTemplate"] | {"RestartPolicy": {"Condition": "none"}}
        return self.failed(phone=phone, ID="discarded", Spec=template)

    def roll_back(self, tasks):
        def with_counts(_):
            desired = sum(it["DesiredState"] == "running" for it in tasks())
            return [self.service | {"ServiceStatus": {"DesiredTasks": desired}}]

        manager = Manager(services=with_counts, tasks=lambda _: tasks(), nodes=[])
        manager.answers[f"/services/{NAME}"] = self.service
        return rollback.roll_back(manager, NAME)


@pytest.fixture
def swarm(clock):
    return Swarm(clock)


@pytest.mark.parametrize("mode", [REPLICATED, GLOBAL])
def test_tasks_that_swarm_has_watched_need_no_further_wait(swarm, mode):
    swarm.spec["Mode"] = mode
    assert RUNS in swarm.roll_back(lambda: [swarm.task()])
    assert swarm.seconds == 0


@pytest.mark.parametrize("mode", [REPLICATED, GLOBAL])
def test_up_waits_for_the_old_version_if_swarm_had_no_task_to_replace(swarm, mode):
    swarm.spec["Mode"] = mode
    discarded = swarm.given_up_in_new_version()
    assert RUNS in swarm.roll_back(lambda: [discarded, *[swarm.task()] * (swarm.seconds >= 20)])
    assert 20 <= swarm.seconds < 40


@pytest.mark.parametrize("state", ["starting", "running"])
def test_such_an_old_version_may_fail_before_or_soon_after_its_start(swarm, state):
    swarm.spec["TaskTemplate"]["RestartPolicy"]["Condition"] = "none"

    def tasks():
        if swarm.seconds < 20:
            return [swarm.task("starting")]
        return [swarm.task(state) if swarm.seconds < 22 else swarm.failed()]

    printed = swarm.roll_back(tasks)
    assert FAILS in printed
    assert "data does not roll back" in printed
    assert swarm.seconds < 25


@pytest.mark.parametrize("hindrance", ["one failure", "a moment without a phone"])
def test_such_an_old_version_gets_its_time_to_start_after(swarm, hindrance):
    def tasks():
        if swarm.seconds < 2:
            return [swarm.task("pending", error="no suitable node" * (hindrance != "one failure"))]
        history = [swarm.failed()] if hindrance == "one failure" else []
        return [*history, swarm.task("starting" if swarm.seconds < 25 else "running")]

    assert RUNS in swarm.roll_back(tasks)


def test_an_old_version_that_starts_slowly_is_not_called_broken(swarm):
    printed = swarm.roll_back(lambda: [swarm.task("starting")])
    assert printed == f"{NAME}: 0 of 1 tasks run; the old version has not fully started"


def test_a_replica_without_a_phone_is_reported_soon_and_without_advice_to_restore(swarm):
    swarm.spec["Mode"] = {"Replicated": {"Replicas": 2}}
    pending = swarm.task("pending", phone=2, error="no suitable node")
    printed = swarm.roll_back(lambda: [swarm.task(), pending])
    assert "1 of 2 tasks run; the old version has not fully started" in printed
    assert "no suitable node" in printed
    assert "restore" not in printed
    assert swarm.seconds < 20


@pytest.mark.parametrize("last_task", [Swarm.given_up_in_new_version, Swarm.failed])
def test_a_phone_that_gets_no_task_of_a_global_service_is_not_awaited(swarm, last_task):
    swarm.spec["Mode"] = GLOBAL
    assert RUNS in swarm.roll_back(lambda: [swarm.task(), last_task(swarm, phone=2)])
    assert swarm.seconds == 0


@pytest.mark.parametrize("state", ["rollback_completed", "rollback_paused"])
@pytest.mark.parametrize("mode", [REPLICATED, GLOBAL])
def test_an_old_version_that_keeps_failing_is_reported_soon(swarm, mode, state):
    swarm.spec["Mode"], swarm.service["UpdateStatus"] = mode, {"State": state}
    printed = swarm.roll_back(
        lambda: [swarm.failed(ID=f"t{swarm.seconds // 5}"), swarm.task("ready", "ready")]
    )
    assert FAILS in printed
    assert swarm.seconds < 20


def test_the_build_that_runs_again_is_named_by_its_commit(swarm):
    image = f"10.0.0.1:5080/shop/web:commit_3f2a9c1d_{'0' * 12}@sha256:{'0' * 64}"
    swarm.spec["TaskTemplate"]["ContainerSpec"]["Image"] = image
    assert f"{RUNS}, commit 3f2a9c1d;" in swarm.roll_back(lambda: [swarm.task()])
