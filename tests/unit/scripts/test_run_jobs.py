"""The managers' program that starts scheduled jobs."""

from datetime import UTC, datetime, timedelta

import pytest

from components.compose import cron
from components.compose.model import Schedule
from components.remote import shell
from tests.support.fake_phone import calling

PROGRAM = shell.program("run_jobs.sh")
NOW = 1_800_000_000
DOCKER = """
case "$1 $2" in
'node inspect') cat "$STATE/leads" ;;
'node ls') printf 'node=up Ready\\nnode=off Down\\n' ;;
'service ls') echo job ;;
'service inspect')
    case $4 in
    *.ID*) cat "$STATE/jobs" ;;
    *.Spec.Name*) echo notes_dump ;;
    *.Replicas*) cat "$STATE/replicas" ;;
    *.UpdateStatus*) echo "$(cat "$STATE/rollout") $(cat "$STATE/since")" ;;
    *) for label in needs results timeout ended; do
        case $4 in *.$label*) cat "$STATE/$label" ;; esac
    done ;;
    esac ;;
'service ps') for service; do :; done; sed 's/^/task /' "$STATE/$service" ;;
'inspect --type') cat "$STATE/since" ;;
'service update') echo "$*" >>"$STATE/updates" ;;
esac
"""


@pytest.fixture
def manager(phone):
    phone.program("date", 'PATH=${PATH#*:}; exec date "$@"\n')
    phone.program("docker", DOCKER)
    return phone


def starts(manager, *, hold="free", last=NOW - 60, task="", when="* * * * *", **more):
    """``more`` has labels, the task of the service ``db``, the tasks' ``age``, and ``rounds``."""
    since = datetime.now(UTC) - timedelta(seconds=more.pop("age", 0))
    rounds = f"start_due_jobs {NOW} || " * more.pop("rounds", 2)
    rounds = more.pop("first", "") + rounds
    files = dict.fromkeys(["updates", "needs", "results", "timeout", "ended", "db"], "") | {
        "leads": "true",
        "rollout": "",
        "replicas": "1",
        "jobs": f"job {hold} {last} UTC {cron.timetable(when)}",
        "job": task,
        "since": f'"{since:%Y-%m-%dT%H:%M:%S.%fZ}"',
    }
    for name, text in (files | more).items():
        (manager.state / name).write_text(text and f"{text}\n")
    done = manager.sh(calling(manager.text(PROGRAM), rounds + str("needs" in more).lower()))
    assert (done.returncode, done.stderr) == (0, "")
    return (manager.state / "updates").read_text().splitlines()


@pytest.mark.parametrize(
    ("expression", "zone", "start"),
    [
        ("30 2 * * *", "Europe/Berlin", "2027-03-27"),
        ("15,45 2 * * *", "Europe/Berlin", "2027-10-30T12:00"),
        ("30 * * * *", "Europe/Berlin", "2027-10-30T23:00"),
        ("*/40 2 * * *", "America/New_York", "2027-03-13"),
        ("8 9 13 * fri", "Asia/Kathmandu", "2027-01-01"),
        ("0 0 */2 * 7", "UTC", "2027-01-01"),
        ("@yearly", "Australia/Lord_Howe", "2027-01-01"),
        ("30 2 * * 0", "Europe/Berlin", "2040-03-17"),
        ("*/40 23 * * 6", "Europe/Berlin", "2040-03-18"),
    ],
)
def test_the_phone_starts_a_run_just_when_ps_says(manager, expression, zone, start):
    last, lines = int(datetime.fromisoformat(start).replace(tzinfo=UTC).timestamp()), []
    for _ in range(3):
        due = int(cron.next_run(Schedule(cron=expression, timezone=zone), last))
        ask = f"is_due {last} {{}} {zone} '{cron.timetable(expression)}'; echo $?"
        lines += [ask.format(due - 60), ask.format(due)]
        last = due
    assert manager.sh(calling(PROGRAM, "\n".join(lines))).stdout.split() == ["1", "0"] * 3


def test_many_missed_runs_become_one_update_that_is_the_same_from_each_manager(manager):
    assert starts(manager, last=NOW - 86400) == [
        f"service update --detach --replicas 1 --container-label-add cloudlet.run={NOW} job"
    ]


@pytest.mark.parametrize(
    "case",
    [
        {"leads": "false"},
        {"hold": "held"},
        {"last": NOW},
        {"last": "yesterday"},
        {"task": "node=up Running Running 2 minutes ago"},
        {"task": "node=up Remove Running 2 minutes ago"},
        {"task": "node= Running Pending 2 minutes ago"},
        {"task": "node=off Shutdown Running 2 minutes ago"},
        {"task": "node=off Remove Assigned 2 minutes ago"},
        {"task": "node=up Shutdown Running 2 minutes ago", "hold": "guarded"},
    ],
    ids=str,
)
def test_no_run_starts_twice_or_beside_another_or_on_held_data(manager, case):
    assert not starts(manager, **case)


@pytest.mark.parametrize("task", ["up Shutdown Failed", "off Shutdown Orphaned", " Remove Pending"])
def test_a_run_that_cannot_go_on_does_not_block_the_next(manager, task):
    assert starts(manager, task=f"node={task} now")


def test_a_job_follows_its_volume_after_a_failover_in_the_middle_of_a_run(manager):
    assert starts(manager, hold="guarded", task="node=off Shutdown Running now")


def test_a_clock_that_goes_back_repeats_runs_only_after_a_large_correction(manager):
    assert not starts(manager, last=NOW + 3600)
    assert starts(manager, last=NOW + 86400)
    assert not starts(manager, last=NOW + 86400, when="@yearly")


RUNS = "node=up Running Running 2 minutes ago"


@pytest.mark.parametrize(
    ("until", "case", "is_ready"),
    [
        ("0", {"db": RUNS}, True),
        ("0", {"db": RUNS, "rounds": 1}, False),
        ("0", {"db": "node=up Running Starting now"}, False),
        ("0", {"db": "node=off Running Running now"}, False),
        ("0", {"db": "node=up Ready Ready now\nnode=up Shutdown Complete now"}, False),
        ("0", {}, False),
        ("0", {"db": RUNS, "rollout": "updating"}, False),
        ("0", {"db": RUNS, "rollout": "rollback_started"}, False),
        ("0", {"db": RUNS, "rollout": "paused"}, True),
        ("0", {"db": RUNS, "rollout": "updating", "age": 1800}, True),
        ("0", {"db": f"{RUNS}\nnode=off Running Assigned now", "rollout": "updating"}, True),
        ("0", {"db": f"{RUNS}\nnode=off Shutdown Running now", "rollout": "updating"}, False),
        ("0", {"db": RUNS, "rollout": "rollback_completed"}, True),
        ("300", {"db": RUNS, "age": 5}, False),
        ("300", {"db": RUNS, "age": 300}, True),
        ("30", {"ended": "yes"}, True),
        ("done", {"db": RUNS}, False),
        ("done", {"db": "node=up Shutdown Failed now"}, False),
        ("done", {"db": "node=up Shutdown Complete now"}, True),
        ("done", {"db": "node=up Shutdown Failed now", "replicas": "0"}, True),
        ("30", {"db": "node=up Shutdown Complete now", "replicas": "0"}, False),
    ],
    ids=str,
)
def test_a_due_run_waits_for_its_dependencies(manager, until, case, is_ready):
    assert len(starts(manager, needs=f"db:{until}", **case)) == is_ready


@pytest.mark.parametrize(
    ("state", "outcome"),
    [
        ("Complete now", "succeeded"),
        ('Failed now "task: non-zero exit (3)"', "exit-3"),
        ('Rejected now "No such image"', "failed"),
    ],
)
def test_a_new_run_keeps_the_last_ten_results(manager, state, outcome):
    earlier = [f"{at}:succeeded" for at in range(10, 0, -1)]
    (update,) = starts(manager, task=f"node=up Shutdown {state}", results=" ".join(earlier))
    assert update.endswith(f".results={NOW - 60}:{outcome} {' '.join(earlier[:9])} job")


def test_a_run_is_stopped_after_its_timeout(manager):
    assert not starts(manager, task=RUNS, timeout="3600s", age=3000)
    (update,) = starts(manager, task=RUNS, timeout="3600s", age=3600)
    assert f"--replicas 0 --label-add cloudlet.schedule.results={NOW - 60}:timeout " in update


def test_a_run_that_a_wifi_drop_has_stopped_is_repeated_once(manager):
    lost = {"task": "node=up Shutdown Shutdown now", "when": "@yearly"}
    assert f"{NOW - 60}:repeated" in starts(manager, **lost)[0]
    assert not starts(manager, **lost, results="5:repeated")
    assert not starts(manager, task="node=up Remove Shutdown now", when="@yearly")
    assert not starts(manager, task="node=up Shutdown Failed now", when="@yearly")


def test_an_earlier_run_that_outlives_the_last_one_is_neither_repeated_nor_recorded(manager):
    earlier = {"task": "node=up Shutdown Shutdown now", "replicas": "0", "results": "5:timeout"}
    assert not starts(manager, **earlier, when="@yearly")
    (update,) = starts(manager, **earlier)
    assert update.endswith(".results=5:timeout job")


def report(manager, **case):
    """Returns the report of a manager that does not lead; ``None`` if it writes none."""
    (manager.root / "run").mkdir(exist_ok=True)
    starts(manager, leads="false", first=f"report_jobs {NOW}; ", **case)
    file = manager.root / "run/cloudlet-jobs"
    return file.read_text() if file.exists() else None


@pytest.mark.parametrize(
    ("case", "has_failed", "is_late"),
    [
        ({}, "no", "no"),
        ({"task": "node=up Shutdown Complete now", "results": "5:exit-1"}, "no", "no"),
        ({"task": 'node=up Shutdown Failed now "task: non-zero exit (3)"'}, "yes", "no"),
        ({"task": 'node=up Shutdown Rejected now "No such image"'}, "yes", "no"),
        ({"results": "5:timeout 4:succeeded", "replicas": "0"}, "yes", "no"),
        ({"task": RUNS, "results": "5:exit-1 4:succeeded"}, "yes", "no"),
        ({"task": RUNS, "results": "5:succeeded 4:exit-1"}, "no", "no"),
        ({"last": NOW - 180}, "no", "no"),
        ({"last": NOW - 240}, "no", "yes"),
        ({"last": NOW - 240, "hold": "held"}, "no", "yes"),
        ({"last": NOW - 240, "task": RUNS}, "no", "yes"),
        ({"last": NOW - 240, "task": RUNS, "when": "@yearly"}, "no", "no"),
        ({"last": NOW - 240, "task": "node= Running Pending now", "when": "@yearly"}, "no", "yes"),
        ({"task": "node= Running Pending now", "when": "@yearly"}, "no", "no"),
    ],
    ids=str,
)
def test_each_manager_reports_failed_and_late_jobs(manager, case, has_failed, is_late):
    manager.program("pidof", "echo 1")
    assert report(manager, **case) == f"{NOW}\nnotes_dump {has_failed} {is_late}\n"


def test_a_manager_whose_docker_fails_reports_nothing(manager):
    manager.program("pidof", "echo 1")
    manager.program("docker", f'[ "$2" != ps ] || exit 1\n{DOCKER}')
    assert report(manager) is None
