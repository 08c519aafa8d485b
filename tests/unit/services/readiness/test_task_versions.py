"""Which failures count against a new version that has the container spec of the old one."""

from typing import Any

import pytest

from components.services.readiness.convergence import assess
from components.services.readiness.task_records import UNHEALTHY_EXIT

CONTAINER = {"ContainerSpec": {"Image": "web:1"}}
ELSEWHERE = {"Placement": {"Constraints": ["node.hostname != phone-2"]}}
NEVER_RESTARTED = {"RestartPolicy": {"Condition": "none"}}


def at(second: float) -> str:
    return f"2026-11-30T00:00:{second:012.9f}".rstrip("0").rstrip(".") + "Z"


def service(state: str = "", *, is_global: bool = False, **template: Any) -> dict[str, Any]:
    """An update with this ``state`` began at second 20, and has completed at second 30."""
    mode = {"Global": {}} if is_global else {"Replicated": {"Replicas": 1}}
    update = {"State": state, "StartedAt": at(20)}
    if state.endswith("completed"):
        update["CompletedAt"] = at(30)
    return {
        "Spec": {"TaskTemplate": CONTAINER | template, "Mode": mode},
        "ServiceStatus": {"DesiredTasks": 1},
        **({"UpdateStatus": update} if state else {}),
    }


def task(second: float, error: str = "", *, phone: str = "", **template: Any) -> dict[str, Any]:
    """A task that was created at this second; of a global service, if it has a ``phone``."""
    return {
        "ID": f"{phone}@{second}",
        "CreatedAt": at(second),
        "DesiredState": "shutdown" if error else "running",
        "Spec": CONTAINER | template,
        "Status": {"State": "failed" if error else "running", "Err": error},
        **({"NodeID": phone} if phone else {"Slot": 1}),
    }


def errors(of: dict[str, Any], *tasks: dict[str, Any]) -> list[str]:
    return [*assess(of, tasks).failed.values()]


@pytest.mark.parametrize("state", ["updating", "paused", "completed"])
@pytest.mark.parametrize("change", [{}, ELSEWHERE], ids=["ports", "placement"])
def test_only_the_new_tasks_failures_count_against_an_update(state, change):
    tasks = [task(10, "old"), task(20.5, "new", **change), task(25, **change)]
    assert errors(service(state, **change), *tasks) == ["new"]


def test_a_task_that_swarm_keeps_under_a_new_placement_runs_the_new_version():
    assert assess(service(**ELSEWHERE), [task(10)]).converged


@pytest.mark.parametrize("state", ["", "completed"])
def test_a_later_failure_of_a_kept_task_counts(state):
    tasks = [task(10, "later"), task(40, **ELSEWHERE)]
    assert errors(service(state, **ELSEWHERE), *tasks) == ["later"]


@pytest.mark.parametrize(("error", "condition"), [("exit", "none"), (UNHEALTHY_EXIT, "on-failure")])
def test_a_kept_task_that_is_not_restarted_explains_why_the_service_is_down(error, condition):
    policy: dict[str, Any] = {"RestartPolicy": {"Condition": condition}}
    progress = assess(service("completed", **ELSEWHERE, **policy), [task(10, error, **policy)])
    assert ([*progress.failed.values()], progress.given_up) == ([error], True)


def test_a_global_service_is_not_missed_on_a_phone_that_its_placement_now_excludes():
    excluded = [task(5, "crash", phone="phone-2"), task(10, "cannot stop", phone="phone-2")]
    tasks = [task(5, phone="phone-1"), *excluded]
    progress = assess(service(is_global=True, **ELSEWHERE), tasks)
    assert (progress.failed, progress.wanted, progress.converged) == ({}, 1, True)


def test_a_replica_that_is_scaled_away_does_not_count():
    removed = task(10, "cannot stop") | {"ID": "second", "Slot": 2, "DesiredState": "remove"}
    assert errors(service(), task(10), removed) == []


def test_swarms_rollback_of_new_ports_is_explained_by_their_task_and_not_by_an_older_one():
    ancient = task(5, "ancient", ContainerSpec={"Image": "web:0"})
    tasks = [ancient, task(10, "old"), task(21, "new"), task(25)]
    assert errors(service("rollback_completed"), *tasks) == ["new"]


def test_a_requested_rollback_is_explained_by_the_task_before_it():
    discarded = {"ContainerSpec": {"Image": "web:2"}}
    rolled_back = service("rollback_completed") | {"PreviousSpec": service(**discarded)["Spec"]}
    assert errors(rolled_back, task(10, "new", **discarded), task(21)) == ["new"]


def test_a_global_service_is_not_missed_on_a_drained_phone_whose_network_was_already_removed():
    error = "error while removing network: unknown network shop_back id h1st3yyq"
    tasks = [
        task(10, phone="phone-1", **NEVER_RESTARTED),
        task(10, error, phone="phone-2", **NEVER_RESTARTED),
    ]
    progress = assess(service(is_global=True, **NEVER_RESTARTED), tasks)
    assert (progress.wanted, progress.given_up) == (1, False)
