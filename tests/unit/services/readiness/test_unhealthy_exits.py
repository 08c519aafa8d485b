"""A server that exits with 0 when Swarm stops it as unhealthy has failed, and has not completed."""

import threading
from contextlib import nullcontext

import pytest

from cloudlet.operations.monitoring import service_problems, task_reports
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import ps, running
from components.compose.model import ENDLESS
from components.remote import host_cache
from components.remote.ssh import Host, UnreachableError
from components.services import rollback
from components.services.readiness import health_checks, unhealthy_exits, waiting
from components.storage.updates import services as update_services
from components.storage.updates.health import Health, HealthSample, Rules, judge
from tests.support import swarm_answers
from tests.support.fake_manager import Manager

NAME = "shop_web"
HIDDEN_CHECK = {"Test": ["NONE", "CMD", "false"], "Retries": ENDLESS}
HOSTS = {
    name: Host(name=name, host="127.0.0.9", port=22, user="u", key_file="k")
    for name in ("phone-1", "phone-2")
}


class Swarm:
    """One service, whose only task has exited with 0 on phone-2."""

    def __init__(self, monkeypatch):
        self.service = swarm_answers.service(NAME, restart="on-failure")
        self.template = self.service["Spec"]["TaskTemplate"]
        self.task = swarm_answers.task(self.service, 2, "complete", desired="shutdown")
        self.health = {"FailingStreak": 3, "Log": [{"ExitCode": 1, "Output": "no database"}]}
        self.container = {"State": {"Health": self.health}, "Config": {}}
        self.phone = Manager(**{f"containers__{NAME}-2__json": self.container})
        self.nodes = [
            {
                "ID": f"id-{name}",
                "Spec": {"Labels": {"cloudlet.phone": name}},
                "Status": {"State": "ready"},
            }
            for name in ("phone-1", "phone-2")
        ]
        self.manager = Manager(
            services=[self.service],
            tasks=lambda _: [self.task],
            nodes=self.nodes,
            info={"SystemTime": swarm_answers.time(0)},
            **{f"services__{NAME}": self.service},
        )
        self.manager.host = HOSTS["phone-1"]
        self.asked = []
        self.is_reachable = True
        host_cache.remember_all(HOSTS)
        monkeypatch.setattr(unhealthy_exits, "engine", self._connect)
        monkeypatch.setattr(host_cache, "engine", lambda _host: nullcontext(self.phone))
        monkeypatch.setattr(running, "read_from", self._read)

    def _connect(self, host):
        self.asked.append(host.name)
        if not self.is_reachable:
            raise UnreachableError(f"{host.name} does not answer")
        return nullcontext(self.phone)

    def _read(self, *_):
        state = self.nodes[1]["Status"]["State"]
        return swarm_answers.swarm([self.service], [self.task], state=state)

    def progress(self):
        return waiting.progress_of(self.manager, NAME)

    def snapshot(self):
        return running.ask_manager([HOSTS["phone-1"]], phones=HOSTS)[1]

    def state_in_ps(self):
        return ps.records(self.snapshot(), RecordedState(), {})[0]["state"]


@pytest.fixture
def swarm(monkeypatch, clock):
    return Swarm(monkeypatch)


@pytest.mark.parametrize("condition", ["on-failure", "none"])
def test_up_fails_with_what_the_health_check_printed(swarm, condition):
    swarm.template["RestartPolicy"]["Condition"] = condition
    with pytest.raises(waiting.ServiceFailedError) as failure:
        waiting.wait_converged(swarm.manager, NAME)
    assert "its last task failed: unhealthy container, which exited with 0" in str(failure.value)
    assert "Swarm does not start the task again" in str(failure.value)
    assert "its health check printed:\n  no database" in str(failure.value)


def test_an_update_that_swarm_has_paused_does_not_count_as_completed(swarm):
    swarm.service["UpdateStatus"] = {"State": "paused", "Message": "early termination"}
    with pytest.raises(waiting.ServiceFailedError, match="the update was paused"):
        waiting.wait_converged(swarm.manager, NAME)


@pytest.mark.parametrize("condition", ["on-failure", "any"])
def test_a_job_fails_at_once_because_swarm_does_not_repeat_it(swarm, clock, condition):
    swarm.service["Spec"]["Mode"] = {"ReplicatedJob": {}}
    swarm.template["RestartPolicy"]["Condition"] = condition
    swarm.task["DesiredState"] = "complete"
    began = clock.now
    with pytest.raises(waiting.ServiceFailedError, match="0 of 1 tasks have completed"):
        waiting.wait_converged(swarm.manager, NAME)
    assert clock.now - began < 1


def test_a_server_that_swarm_restarts_is_not_said_to_end_by_itself(swarm):
    swarm.template["RestartPolicy"]["Condition"] = "any"
    progress = swarm.progress()
    assert not progress.given_up
    assert [*progress.failed.values()] == [
        "unhealthy container, which exited with 0 when Swarm stopped it"
    ]


@pytest.mark.parametrize("update", [None, {"State": "paused"}])
def test_the_next_up_starts_the_server_again(swarm, update):
    swarm.service |= {"UpdateStatus": update, "Version": {"Index": 1}}
    rollback.resume(swarm.manager, NAME, as_seen=False, rolls_back=False)
    assert [body["TaskTemplate"].get("ForceUpdate") for _, body, _ in swarm.manager.sent] == [1]


def test_an_update_of_the_image_fails_its_trial(swarm):
    seen = HealthSample(at=0, services={NAME: swarm.progress()})
    trial = judge(Rules(healthy_seconds=0, timeout_seconds=60), Health(), seen)
    assert trial.fault == f"{NAME} has failed"


def test_an_update_does_not_take_the_server_for_a_completed_migration(swarm):
    assert not update_services.observe(swarm.manager, "shop", ())[NAME].has_ended


def test_ps_and_status_report_the_failure(swarm):
    assert swarm.state_in_ps() == "failed"
    [problem] = service_problems.of_services(swarm.snapshot(), RecordedState())
    assert "runs 0 of 1 tasks: its last task failed with: unhealthy container" in problem.message
    assert f"restart SERVICE={NAME}" in problem.message or f"restart {NAME}" in problem.message


@pytest.mark.parametrize(
    ("streak", "retries", "has_failed"), [(2, 2, True), (3, 0, True), (2, 0, False), (0, 1, False)]
)
def test_a_task_that_ends_with_retries_left_has_completed(swarm, streak, retries, has_failed):
    swarm.health["FailingStreak"] = streak
    swarm.container["Config"] = {"Healthcheck": {"Retries": retries}}
    assert swarm.progress().done != has_failed


def test_a_task_whose_container_is_deleted_has_completed(swarm):
    swarm.phone.answers.clear()
    assert swarm.progress().done


@pytest.mark.parametrize("is_reachable", [True, False])
def test_a_phone_delays_only_the_first_poll(swarm, is_reachable):
    swarm.is_reachable = is_reachable
    assert [swarm.progress().given_up for _ in range(3)] == [is_reachable] * 3
    assert swarm.asked == ["phone-2"]


def test_nothing_waits_for_a_phone_that_is_down(swarm):
    swarm.nodes[1]["Status"]["State"] = "down"
    assert swarm.progress().done
    assert swarm.state_in_ps() == "done"
    assert swarm.asked == []


@pytest.mark.parametrize("check", [{"Test": ["NONE"]}, {"Retries": ENDLESS}])
def test_no_phone_is_asked_about_a_task_that_its_check_cannot_stop(swarm, check):
    swarm.template["ContainerSpec"]["Healthcheck"] = check
    assert swarm.progress().done
    assert swarm.state_in_ps() == "done"
    assert swarm.asked == []


def test_a_phone_that_hangs_delays_only_the_first_poll(swarm, monkeypatch):
    released = threading.Event()

    def hang(host):
        swarm.asked.append(host.name)
        released.wait(30)
        return nullcontext(swarm.phone)

    monkeypatch.setattr(unhealthy_exits, "engine", hang)
    monkeypatch.setattr(health_checks, "_ANSWER_TIMEOUT_SECONDS", 0.05)
    try:
        assert [swarm.progress().done for _ in range(3)] == [True] * 3
        assert swarm.asked == ["phone-2"]
    finally:
        released.set()


def test_a_command_such_as_move_notices_it_on_any_phone(swarm):
    host_cache.clear()
    with pytest.raises(waiting.ServiceFailedError, match="unhealthy container"):
        waiting.wait_restarted(swarm.manager, NAME, HOSTS)


def test_such_a_command_does_not_wait_for_a_check_that_only_up_runs(swarm):
    """The check may need a service that the command starts next."""
    swarm.template["ContainerSpec"]["Healthcheck"] = HIDDEN_CHECK
    swarm.task = swarm_answers.task(swarm.service, 2)
    waiting.wait_restarted(swarm.manager, NAME, HOSTS)
    assert swarm.phone.sent == []


def test_a_check_that_has_not_run_does_not_hide_a_crash_on_startup(swarm, clock):
    swarm.template["ContainerSpec"]["Healthcheck"] = HIDDEN_CHECK
    swarm.template["RestartPolicy"]["Condition"] = "none"
    started = swarm_answers.task(swarm.service, 2)
    crashed = swarm_answers.task(swarm.service, 2, "failed", desired="shutdown", error="exit (1)")
    crashes_at = clock.now + 0.7
    swarm.manager.answers["/tasks"] = lambda _: [started if clock.now < crashes_at else crashed]
    with pytest.raises(waiting.ServiceFailedError, match=r"exit \(1\)"):
        waiting.wait_restarted(swarm.manager, NAME, HOSTS)


def test_status_reports_a_server_that_keeps_becoming_unhealthy(swarm, monkeypatch):
    swarm.template["RestartPolicy"]["Condition"] = "any"
    ended = [
        swarm_answers.task(swarm.service, 2, "complete", desired="shutdown", ago=ago)
        | {"ID": f"ended-{ago}"}
        for ago in (150, 90, 30)
    ]
    tasks = [*ended, swarm_answers.task(swarm.service, 2, ago=25)]
    monkeypatch.setattr(
        running, "read_from", lambda *_: swarm_answers.swarm([swarm.service], tasks)
    )
    found = swarm.snapshot()
    reports = {"phone-2": task_reports.TaskReport(now=swarm_answers.NOW, failures=(), addresses={})}
    failures = task_reports.failures(reports, found)
    [problem] = service_problems.of_services(found, RecordedState(), failures)
    assert "3 tasks failed, the last one on phone-2 with: unhealthy container" in problem.message


def test_the_moment_in_which_swarm_calls_the_stopped_task_running_is_no_success(swarm, clock):
    swarm.template["ContainerSpec"]["Healthcheck"] = {"Test": ["CMD", "false"]}
    starting = swarm_answers.task(swarm.service, 2, "starting")
    stopped = swarm_answers.task(swarm.service, 2, "running")
    stopped["Status"]["ContainerStatus"]["PID"] = 0
    polls = iter([*[starting] * 5, stopped])
    swarm.manager.answers["/tasks"] = lambda _: [next(polls, swarm.task)]
    with pytest.raises(waiting.ServiceFailedError, match="unhealthy container"):
        waiting.wait_converged(swarm.manager, NAME)
