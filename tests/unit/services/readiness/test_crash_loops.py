"""How long a service that fails again and again is given."""

from __future__ import annotations

from typing import Any

import pulumi
import pytest

from cloudlet.program import checks
from components.base.errors import CloudletError
from components.compose.model import ENDLESS
from components.remote.ssh import PhoneError
from components.services import rollback
from components.services.activity import busy, idle_seconds
from components.services.readiness import waiting as converging
from components.services.readiness.verdict import STEADY_SECONDS
from tests.support import swarm_answers
from tests.support.fake_clock import FakeClock
from tests.support.fake_manager import Manager

TEMPLATE: dict[str, Any] = {"ContainerSpec": {"Image": "app"}}
DELAY = 5


def app(
    clock: FakeClock, *, error: str, works_after: float = float("inf"), check: Any = None
) -> Any:
    """A service whose task fails every five seconds, until it works."""
    begun = clock.now
    template = TEMPLATE | (check or {})
    found = {
        "Spec": {
            "Name": "app",
            "TaskTemplate": template,
            "Mode": {"Replicated": {"Replicas": 1}},
        }
    }

    def tasks(_manager: Manager) -> list[dict[str, Any]]:
        passed = clock.now - begun
        made = [
            {
                "ID": f"t{number}",
                "CreatedAt": f"2026-11-30T00:00:00.{number:04}Z",
                "Slot": 1,
                "DesiredState": "shutdown",
                "Spec": template,
                "Status": {"State": "failed", "Err": error},
            }
            for number in range(int(min(passed, works_after) // DELAY) + 1)
        ][-5:]
        state = "running" if passed >= works_after else "ready"
        last = {**made[-1], "ID": "last", "CreatedAt": "2026-11-30T00:00:01Z"}
        return [*made, {**last, "DesiredState": state, "Status": {"State": state}}]

    return Manager(services=[found], services__app=found, tasks=tasks)


def seconds_until_it_fails(clock: FakeClock, manager: Any) -> float:
    begun = clock.now
    with pytest.raises(PhoneError, match="its last task failed"):
        converging.wait_converged(manager, "app")
    return clock.now - begun


def test_a_service_that_fails_alone_is_given_half_a_minute(clock: FakeClock) -> None:
    assert 20 < seconds_until_it_fails(clock, app(clock, error="task: non-zero exit (1)")) < 40


def test_a_command_that_is_not_there_is_reported_after_a_few_seconds(clock: FakeClock) -> None:
    with busy():
        for error in ("task: non-zero exit (127)", 'exec: "srv": executable file not found'):
            assert seconds_until_it_fails(clock, app(clock, error=error)) < 3 * DELAY + 1


@pytest.mark.integration
def test_a_service_that_waits_for_its_database_is_given_time_while_that_is_pulled(
    clock: FakeClock,
) -> None:
    with busy():
        converging.wait_converged(app(clock, error="exit (1)", works_after=900), "app")
    assert clock.now > 900


def test_a_service_is_given_time_after_its_database_runs(clock: FakeClock) -> None:
    with busy():
        clock.sleep(10)
    converging.wait_converged(app(clock, error="exit (1)", works_after=60), "app")
    clock.sleep(1000)
    assert seconds_until_it_fails(clock, app(clock, error="exit (1)")) < 40


def test_two_that_fail_do_not_wait_for_each_other(clock: FakeClock) -> None:
    with busy() as other:
        other.stuck = True
        assert seconds_until_it_fails(clock, app(clock, error="exit (1)")) < 40


@pytest.mark.parametrize(
    "status", [{"State": "new"}, {"State": "pending", "Err": "no suitable node"}]
)
def test_the_time_without_a_leader_does_not_count_against_a_task(clock, status) -> None:
    manager = app(clock, error="")
    task = {"ID": "t", "CreatedAt": "2026-11-30T00:00:01Z", "Slot": 1, "DesiredState": "running"}

    def tasks(_manager: Manager) -> list[dict[str, Any]]:
        if 1 < clock.now < 2:
            clock.now += 50
        now = status if clock.now < 55 else {"State": "running"}
        return [task | {"Spec": TEMPLATE, "Status": now}]

    manager.answers["/tasks"] = tasks
    converging.wait_converged(manager, "app")
    assert clock.now > 55


@pytest.mark.parametrize("value", ["5m", "nan", "-1"])
def test_a_timeout_that_is_no_number_of_seconds_is_named(clock, monkeypatch, value) -> None:
    monkeypatch.setenv("CLOUDLET_ROLLOUT_TIMEOUT", value)
    message = f"CLOUDLET_ROLLOUT_TIMEOUT is '{value}'; write a number of seconds"
    with pytest.raises(CloudletError, match=message):
        converging.wait_converged(app(clock, error="exit 1"), "app")
    monkeypatch.setattr(checks.interruption, "owns_process", lambda: False)
    # `up` stops before it reads the lab, and so before it changes a service.
    with pytest.raises(pulumi.RunError, match=message):
        checks.read()


@pytest.mark.parametrize(("value", "seconds"), [("20", 20), ("0.5", 0.5), ("", 300)])
def test_a_timeout_is_in_seconds_and_an_empty_one_is_the_default(monkeypatch, value, seconds):
    monkeypatch.setenv("CLOUDLET_ROLLOUT_TIMEOUT", value)
    assert converging.rollout_timeout() == seconds


def test_a_health_check_without_times_has_dockers(clock: FakeClock) -> None:
    """300 seconds for all, and three times 30 + 30 for the check."""
    spec = {"ContainerSpec": {"Image": "app", "Healthcheck": {"Test": ["CMD", "true"]}}}
    manager = app(clock, error="", check=spec)
    manager.answers["/tasks"] = [
        {
            "ID": "t",
            "DesiredState": "running",
            "Spec": TEMPLATE | spec,
            "Status": {"State": "starting"},
        }
    ]
    begun = clock.now
    with pytest.raises(PhoneError, match="the health check has not passed"):
        converging.wait_converged(manager, "app")
    assert 480 <= clock.now - begun < 481


def unhealthy(clock: FakeClock, *, output: str, every: int = 95) -> Any:
    """A service whose health check fails, so that Swarm ends its task and starts another."""
    begun = clock.now
    container = {"ContainerStatus": {"ContainerID": "c"}}
    error = "task: non-zero exit (137): dockerexec: unhealthy container"

    def tasks(_manager: Manager) -> list[dict[str, Any]]:
        ended = int((clock.now - begun) // every)
        common = {"Spec": TEMPLATE, "NodeID": "n", "Slot": 1}
        failed = {"State": "failed", "Err": error, **container}
        return [
            *(
                {**common, "ID": f"t{each}", "DesiredState": "shutdown", "Status": failed}
                for each in range(max(0, ended - 3), ended)
            ),
            {
                **common,
                "ID": f"t{ended}",
                "CreatedAt": "2026-11-30T00:00:01Z",
                "DesiredState": "running",
                "Status": {"State": "starting", **container},
            },
        ]

    manager = app(clock, error="")
    log = [{"ExitCode": 0, "Output": "fine"}, {"ExitCode": 1, "Output": output}]
    manager.answers |= {
        "/tasks": tasks,
        "/nodes": [{"ID": "n", "Spec": {"Labels": {"cloudlet.phone": "phone-1"}}}],
        "/containers/c/json": {"State": {"Health": {"Log": log}}},
    }
    return manager


def test_a_health_check_that_fails_is_reported_with_what_it_printed(clock: FakeClock) -> None:
    begun = clock.now
    with pytest.raises(PhoneError, match=r"its health check printed:\n  no database at db:5432"):
        converging.wait_converged(unhealthy(clock, output="\nno database at db:5432\n"), "app")
    assert 190 <= clock.now - begun < 195, "as soon as it has failed twice"


def test_a_health_check_whose_program_the_image_lacks_is_tried_once(clock: FakeClock) -> None:
    begun = clock.now
    with busy(), pytest.raises(PhoneError, match="curl: not found"):
        converging.wait_converged(unhealthy(clock, output="/bin/sh: curl: not found"), "app")
    assert 95 <= clock.now - begun < 100


def test_a_one_time_task_is_awaited_if_others_depend_on_it(clock: FakeClock) -> None:
    template = TEMPLATE | {"RestartPolicy": {"Condition": "none"}}
    begun = clock.now

    def tasks(_manager: Manager) -> list[dict[str, Any]]:
        ended = clock.now - begun > 700
        state = ("complete", "shutdown") if ended else ("running", "running")
        status = {"State": state[0]}
        return [{"ID": "t", "DesiredState": state[1], "Spec": template, "Status": status}]

    mode = {"Replicated": {"Replicas": 1}}
    found = {"Spec": {"Name": "app", "TaskTemplate": template, "Mode": mode}}
    manager: Any = Manager(services=[found], services__app=found, tasks=tasks)
    converging.wait_converged(manager, "app")
    assert clock.now - begun < 2
    converging.wait_converged(manager, "app", until_done=True)
    assert clock.now - begun > 700


def test_idle_time_counts_from_the_end_of_the_last_work(clock: FakeClock) -> None:
    with busy() as mine:
        assert idle_seconds(mine) == float("inf")
        with busy() as other:
            assert idle_seconds(mine) == 0
            other.stuck = True
            assert idle_seconds(mine) == float("inf")
            other.stuck = False
        clock.sleep(7)
        assert idle_seconds(mine) == 7


# Docker gives its own time in the phone's time zone, and a service's times in UTC.
@pytest.mark.parametrize("now", ["09:00:55.1Z", "10:00:55.1+01:00", "01:00:55.1-08:00"])
@pytest.mark.parametrize(("seconds_ago", "tried_again"), [(5, False), (50, True)])
def test_work_that_failed_is_tried_again_by_the_next_up(
    now: str, seconds_ago: int, *, tried_again: bool
) -> None:
    template = TEMPLATE | {"RestartPolicy": {"Condition": "none"}}
    failed = {
        "ID": "t",
        "DesiredState": "shutdown",
        "Spec": template,
        "Status": {"State": "failed", "Err": "exit (1)"},
    }
    mode = {"Replicated": {"Replicas": 1}}
    found = {
        "Spec": {"Name": "app", "TaskTemplate": template, "Mode": mode},
        "Version": {"Index": 3},
        "UpdatedAt": f"2026-11-30T09:00:{55 - seconds_ago:02}.123456789Z",
    }
    info = {"SystemTime": f"2026-11-30T{now}"}
    manager: Any = Manager(services=[found], services__app=found, tasks=[failed], info=info)
    rollback.resume(manager, "app", as_seen=False, rolls_back=False)
    sent = [body["TaskTemplate"].get("ForceUpdate") for _, body, _ in manager.sent]
    assert sent == ([1] if tried_again else [])


def test_a_service_that_lives_for_some_seconds_each_time_does_not_count_as_running(
    clock: FakeClock,
) -> None:
    found = app(clock, error="exit (1)").get("/services/app")
    begun = clock.now

    def tasks(_manager: Manager) -> list[dict[str, Any]]:
        number, age = divmod(clock.now - begun, 8)
        failed = [
            {
                "ID": f"t{each}",
                "CreatedAt": f"2026-11-30T00:00:00.{each:04}Z",
                "Slot": 1,
                "DesiredState": "shutdown",
                "Spec": TEMPLATE,
                "Status": {"State": "failed", "Err": "exit (1)"},
            }
            for each in range(int(number) + (age >= 3))
        ][-5:]
        last = {"ID": f"t{int(number)}", "CreatedAt": "2026-11-30T00:00:01Z", "Slot": 1}
        lives = {"Spec": TEMPLATE, "DesiredState": "running", "Status": {"State": "running"}}
        # The first try fails before anybody looks.
        return [*failed, {**last, **lives}] if age < 3 and number else failed

    manager: Any = Manager(services=[found], services__app=found, tasks=tasks)
    with pytest.raises(PhoneError, match=r"exit \(1\)"):
        converging.wait_converged(manager, "app")


@pytest.mark.parametrize(
    ("in_file", "in_image", "watched"),
    [
        (["CMD", "check"], None, False),
        (None, ["CMD", "check"], False),
        (["NONE"], ["CMD", "check"], True),
        (None, None, True),
    ],
)
def test_only_a_task_without_a_health_check_is_watched_after_its_start(
    clock: FakeClock, in_file: list[str] | None, in_image: list[str] | None, watched: bool
) -> None:
    check = {"ContainerSpec": {"Image": "app", "Healthcheck": {"Test": in_file}}}
    manager = app(clock, error="", works_after=0, check=check)
    manager.answers["/tasks"] = manager.get("/tasks")[-1:]
    manager.answers["/images/app/json"] = {"Config": {"Healthcheck": {"Test": in_image}}}
    begun = clock.now
    converging.wait_converged(manager, "app")
    assert (clock.now - begun >= STEADY_SECONDS) is watched


@pytest.mark.parametrize(
    ("monitor", "update", "seconds"),
    [(10, None, 10), (5, None, 1), (10, {"State": "completed"}, 1)],
    ids=["longer than the default", "the default", "Swarm has watched an update"],
)
def test_new_tasks_are_watched_as_long_as_their_file_asks(clock, monitor, update, seconds):
    manager = app(clock, error="", works_after=0)
    manager.answers["/tasks"] = manager.get("/tasks")[-1:]
    manager.get("/services/app")["Spec"]["UpdateConfig"] = {"Monitor": monitor * 10**9}
    manager.get("/services/app")["UpdateStatus"] = update
    begun = clock.now
    converging.wait_converged(manager, "app")
    assert seconds <= clock.now - begun < seconds + 1


def slow_server(clock: FakeClock, *, crashes_for: float, healthy_after: float) -> Any:
    """With the check that ``compose:`` sends for one that allows 25 s."""
    check = {"Test": ["CMD", "ready"], "Retries": ENDLESS, "StartPeriod": 25 * 10**9}
    spec = {"ContainerSpec": {"Image": "app", "Healthcheck": check}}
    manager = app(clock, error="exit (1)", works_after=crashes_for, check=spec)
    begun, tasks = clock.now, manager.answers["/tasks"]

    def starting(manager: Manager) -> list[dict[str, Any]]:
        *failed, last = tasks(manager)
        if crashes_for <= clock.now - begun < healthy_after:
            last["Status"] = {"State": "starting"}
        return [*failed, last] if crashes_for else [last]

    manager.answers |= {"/tasks": starting, "/nodes": []}
    return manager


@pytest.mark.parametrize("crashes_for", [0, 60])
def test_a_slow_server_gets_its_time_even_after_it_has_failed_for_a_while(
    clock: FakeClock, crashes_for: float
) -> None:
    begun, lines = clock.now, set()
    with busy():
        pass  # Its database has just started.
    server = slow_server(clock, crashes_for=crashes_for, healthy_after=crashes_for + 120)
    converging.wait_converged(server, "app", echo=lines.add)
    assert clock.now - begun >= crashes_for + 120
    assert lines == {"app: is not healthy yet; `up` waits up to 300 s more"}


def test_a_server_that_swarm_never_kills_fails_after_its_time_and_five_minutes(
    clock: FakeClock,
) -> None:
    begun = clock.now
    with pytest.raises(PhoneError, match="the health check has not passed"):
        converging.wait_converged(slow_server(clock, crashes_for=0, healthy_after=9999), "app")
    assert clock.now - begun == pytest.approx(325, abs=1)


def test_the_log_of_an_unhealthy_task_has_the_line_with_the_error(clock):
    manager = unhealthy(clock, output="refused")
    lines = [b"FATAL: wrong password\n", *[b"trying again\n"] * 20]

    def request(_method, _path, query):
        text = b"".join(lines[-int(query["tail"]) :])
        return b"\1\0\0\0" + len(text).to_bytes(4, "big") + text

    manager.request = request
    with pytest.raises(PhoneError, match="log:\n  FATAL: wrong password\n  …\n  trying again"):
        converging.wait_converged(manager, "app")


def test_a_service_that_finds_no_phone_names_those_that_are_down(clock):
    manager = app(clock, error="")
    status = {"State": "pending", "Err": "no suitable node (1 node not available for new tasks)"}
    manager.answers["/tasks"] = [
        {"ID": "t", "CreatedAt": "", "Slot": 1, "DesiredState": "running", "Spec": TEMPLATE}
        | {"Status": status}
    ]
    manager.answers["/nodes"] = [
        {"ID": name, "Spec": {"Labels": {"cloudlet.phone": name}}, "Status": {"State": state}}
        | {"Description": {"Hostname": name}}
        for name, state in {"phone-1": "ready", "phone-3": "down"}.items()
    ]
    with pytest.raises(PhoneError, match=r"tasks\)\nphone-3 is down; .* switch it on$"):
        converging.wait_converged(manager, "app")


def after_update(state: str, manager: Any) -> Any:
    manager.get("/services/app")["UpdateStatus"] = {"State": state, "Message": "a task failed"}
    return manager


@pytest.mark.parametrize("state", ["paused", "rollback_completed", "rollback_paused"])
def test_a_move_succeeds_although_an_earlier_update_has_stopped(
    clock: FakeClock, state: str
) -> None:
    manager = after_update(state, app(clock, error="exit (1)", works_after=3))
    converging.wait_converged(manager, "app", ignores_earlier_update=True)
    with pytest.raises(PhoneError, match="the update"):
        converging.wait_converged(manager, "app")


def test_a_move_still_fails_if_the_service_of_a_paused_update_crashes(clock: FakeClock) -> None:
    manager = after_update("paused", app(clock, error="exit (1)"))
    with pytest.raises(PhoneError, match="its last task failed"):
        converging.wait_converged(manager, "app", ignores_earlier_update=True)


def global_app(second_node: dict[str, str], **more: Any) -> Any:
    """It runs on phone-1. Swarm has not heard from the second node, which has this description."""
    found = swarm_answers.service("app", Mode={"Global": {}})
    found |= {"ServiceStatus": {"DesiredTasks": 2}, **more}
    error = "no suitable node (1 node not available for new tasks)"
    tasks = [swarm_answers.task(found), swarm_answers.task(found, 2, "pending", error=error)]
    nodes = [
        {"ID": f"id-phone-{number}", "Spec": {}, "Description": about, "Status": {"State": state}}
        for number, about, state in ((1, {"Hostname": "h"}, "ready"), (2, second_node, "unknown"))
    ]
    return Manager(services=[found], services__app=found, tasks=tasks, nodes=nodes)


@pytest.mark.parametrize("update", [None, {"State": "updating"}])
def test_a_global_service_does_not_wait_for_the_node_of_a_failed_join(update: Any) -> None:
    progress = converging.progress_of(global_app({}, UpdateStatus=update), "app")
    assert (progress.converged, progress.phones, progress.waiting) == (True, 1, "")


def test_a_global_service_waits_for_a_member_that_the_leader_has_not_heard_yet() -> None:
    assert not converging.progress_of(global_app({"Hostname": "h"}), "app").converged


def test_status_misses_no_task_on_the_node_of_a_failed_join() -> None:
    manager = global_app({})
    seen = swarm_answers.swarm(manager.get("/services"), manager.get("/tasks"), joined=False)
    assert [(it.running, it.wanted) for it in seen.services] == [(1, 1)]
