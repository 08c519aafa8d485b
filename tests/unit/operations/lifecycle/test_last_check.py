"""`up` fails if a service of the lab does not run, unless the reason is a phone that is off."""

import pytest

from cloudlet.operations.lifecycle import last_check
from cloudlet.operations.lifecycle.checked_lab import CheckedLab
from cloudlet.operations.monitoring import task_reports
from cloudlet.operations.recorded import RecordedState
from cloudlet.operations.services import running
from components.remote.ssh import PhoneError
from tests.support.operations_samples import lab
from tests.support.swarm_answers import NOW, service, swarm, task, time

WEB, DB, WIKI = service("shop_web"), service("shop_db"), service("wiki_web")
RUNNING = [task(WEB), task(DB), task(WIKI)]
NO_PHONE = task(DB, state="pending", error="no suitable node")


@pytest.fixture
def check(clock, monkeypatch, tmp_path):
    made = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    names = ("shop_web", "shop_db", "wiki_web")
    recorded = RecordedState(
        outputs={"swarmId": "one"},
        stacks={name: name.partition("_")[0] for name in names},
        replicas=dict.fromkeys(names, 1),
    )

    def run(snapshot, crashes=""):
        lines = [
            f'time="{time(ago)}" error="exit (7)" service.id=id-{crashes}' for ago in (13, 7, 1)
        ]
        report = task_reports.parse("phone-1", "\n".join([f"now {NOW:.0f}", *lines]))
        monkeypatch.setattr(task_reports, "collect", lambda *_: {"phone-1": report})
        read = snapshot if callable(snapshot) else lambda: snapshot
        monkeypatch.setattr(running, "read_from", lambda *_: read())
        return last_check.run(
            CheckedLab(hosts=made.hosts, managers=made.managers, recorded=recorded)
        )

    return run


def subjects(messages):
    return [message.split()[0] for message in messages]


def test_a_healthy_lab_passes_at_once(check, clock):
    began = clock.now
    assert (check(swarm([WEB, DB, WIKI], RUNNING)).lines, clock.now) == ([], began)


@pytest.mark.parametrize(
    ("services", "tasks"),
    [
        pytest.param([], [], id="removed"),
        pytest.param([service("shop_db", 0)], [], id="scaled to 0"),
        pytest.param([DB], [NO_PHONE], id="no phone fits, although all are on"),
        pytest.param([DB], [task(DB, state="starting")], id="never healthy"),
    ],
)
def test_a_service_that_does_not_run_is_an_error(check, services, tasks):
    result = check(swarm([WEB, WIKI, *services], [task(WEB), task(WIKI), *tasks]))
    assert subjects(result.errors) == ["shop_db"]
    assert result.lines[1].startswith("error: shop_db ")


def test_a_crash_loop_is_an_error_even_while_one_of_its_tasks_runs(check):
    snapshots = iter([swarm([WEB, DB, WIKI], RUNNING[1:])])
    result = check(lambda: next(snapshots, swarm([WEB, DB, WIKI], RUNNING)), crashes="shop_web")
    assert subjects(result.errors) == ["shop_web"]
    assert "exit (7)" in result.errors[0]


def test_a_task_that_is_just_starting_is_awaited(check, clock):
    ready = clock.now + 20
    result = check(lambda: swarm([WEB, DB, WIKI], RUNNING[clock.now < ready :]))
    assert result.lines == []


@pytest.mark.parametrize("phone", [{"state": "down"}, {"availability": "drain"}])
def test_a_phone_that_is_off_or_drained_excuses_only_the_stacks_that_need_it(check, phone):
    result = check(swarm([WEB, DB, WIKI], [NO_PHONE], **phone), crashes="shop_web")
    assert subjects(result.warnings) == ["shop_db", "shop_web"]
    assert subjects(result.errors) == ["wiki_web"]


@pytest.mark.parametrize(
    ("services", "tasks"),
    [
        pytest.param([DB, service("by_hand")], [], id="a foreign service"),
        pytest.param([service("shop_db", 2)], [task(DB, 2)], id="scaled up"),
    ],
)
def test_a_problem_that_leaves_the_labs_services_running_is_a_warning(check, services, tasks):
    result = check(swarm([WEB, WIKI, *services], [*RUNNING, *tasks]))
    assert (len(result.warnings), result.errors) == (1, [])


@pytest.mark.parametrize(("silent_seconds", "errors"), [(20, 0), (1000, 1)])
def test_a_lab_whose_managers_stay_silent_is_not_known_to_run(check, clock, silent_seconds, errors):
    back = clock.now + silent_seconds

    def read():
        if clock.now < back:
            raise PhoneError("phone-1 does not answer")
        return swarm([WEB, DB, WIKI], RUNNING)

    assert len(check(read).errors) == errors
