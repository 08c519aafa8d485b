"""When a new version counts as running well, and when as failed."""

import pytest

from components.services.readiness.convergence import Progress
from components.storage.updates.health import Health, HealthSample, Rules, judge

RULES = Rules(healthy_seconds=60, timeout_seconds=3600, serving=["web"])


def task(name="one", **changes):
    usual = {"running": 1, "desired": 1, "updating": False, "placed": frozenset({(name, "node")})}
    return Progress(**usual | changes)


def watched(progress=lambda _: task(), page=lambda _: "", service="web"):
    """The second of the verdict, and the fault."""
    trial = Health()
    for second in range(5000):
        seen = HealthSample(
            at=second, services={service: progress(second)}, pages={"/": page(second)}
        )
        trial = judge(RULES, trial, seen)
        if trial.has_passed or trial.fault:
            return second, trial.fault
    raise AssertionError("the trial does not end")


def test_a_version_passes_after_a_calm_minute():
    assert watched() == (60, "")


def test_a_version_that_dies_every_20_s_fails():
    assert watched(lambda at: task(str(at // 20))) == (
        60,
        "web keeps failing: 3 of its tasks have ended",
    )


def test_one_ended_task_only_starts_the_minute_anew():
    assert watched(lambda at: task(str(at >= 50))) == (111, "")


@pytest.mark.parametrize("fault", ["connection refused", "it reports the error 503"])
def test_a_migration_may_keep_the_page_away_for_long(fault):
    assert watched(page=lambda at: fault * (at < 3000)) == (3060, "")


def test_a_page_that_never_answers_fails_in_the_end():
    assert watched(page=lambda _: "refused") == (3601, "after 1 h, / does not answer (refused)")


def test_a_page_with_an_error_of_the_application_fails_sooner():
    second, fault = watched(page=lambda _: "it reports the error 500")
    assert (second, fault) == (301, "/ keeps reporting the error 500")


@pytest.mark.parametrize("ended", [task(ended=1), task(running=0, desired=0)])
def test_only_a_service_that_kept_running_before_must_not_end(ended):
    assert "web has ended" in watched(lambda _: ended)[1]
    assert watched(lambda _: ended, service="migration") == (60, "")


def test_a_task_that_swarm_gives_up_fails_at_once():
    assert watched(lambda _: task(running=0, given_up=True)) == (0, "web has failed")
