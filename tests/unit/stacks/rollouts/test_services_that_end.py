"""A service that does its work and ends, and one whose work fails."""

from __future__ import annotations

from typing import Any

import pytest

from components.base.errors import CloudletError
from components.services.readiness.convergence import assess
from components.services.readiness.explanation import explain
from components.stacks.rollouts.rollout import RolloutProvider

RUN = {"JobIteration": {"Index": 7}}


def service(mode: dict[str, Any], condition: str = "none", **more: Any) -> dict[str, Any]:
    return {"Spec": {"TaskTemplate": template(condition), "Mode": mode}, **more}


def template(condition: str, **policy: Any) -> dict[str, Any]:
    return {"ContainerSpec": {"Image": "a"}, "RestartPolicy": {"Condition": condition, **policy}}


def task(key: str, state: str, condition: str = "none", **more: Any) -> dict[str, Any]:
    return {
        "ID": key,
        "CreatedAt": f"2026-11-30T00:00:0{key[-1]}Z",
        "DesiredState": "shutdown" if state in ("complete", "failed") else "running",
        "Spec": template(condition),
        "Status": {"State": state, "Err": "task: non-zero exit (1)" if state == "failed" else ""},
        **more,
    }


ONE = {"Replicated": {"Replicas": 1}}


@pytest.mark.parametrize("condition", ["none", "on-failure"])
def test_a_service_that_ended_well_is_converged(condition: str) -> None:
    progress = assess(service(ONE, condition), [task("t1", "complete", condition)])
    assert progress.converged
    assert progress.done
    assert progress.running == progress.desired, "membership waits for no more"


def test_what_swarm_starts_again_has_not_done_its_work() -> None:
    progress = assess(service(ONE, "any"), [task("t1", "complete", "any")])
    assert not progress.converged


def test_a_replica_that_is_still_at_work_is_converged_and_not_done() -> None:
    tasks = [task("t1", "complete", Slot=1), task("t2", "running", Slot=2)]
    progress = assess(service({"Replicated": {"Replicas": 2}}), tasks)
    assert progress.converged
    assert not progress.done


def test_a_service_that_ended_well_and_was_asked_to_work_again_has_not_done_it() -> None:
    old = {**task("t1", "complete", Slot=1), "Spec": {"ContainerSpec": {"Image": "before"}}}
    assert not assess(service(ONE), [old]).converged
    tasks = [task("t1", "complete", Slot=1), task("t2", "preparing", Slot=1)]
    assert not assess(service(ONE), tasks).converged


def test_a_global_one_time_service_ends_on_each_phone_separately() -> None:
    tasks = [task("t1", "complete", NodeID="a"), task("t2", "running", NodeID="b")]
    found = service({"Global": {}}, ServiceStatus={"DesiredTasks": 1})
    assert assess(found, tasks).converged
    assert not assess(found, [task("t1", "complete", NodeID="a")]).converged


def test_work_that_failed_and_is_not_tried_again_is_given_up_at_once() -> None:
    progress = assess(service(ONE), [task("t1", "failed")])
    assert progress.given_up
    assert explain("init", progress, []) == (
        "init: 0 of 1 tasks run; its last task failed: task: non-zero exit (1); "
        "Swarm does not start the task again, because deploy.restart_policy forbids it"
    )


def test_work_that_failed_and_is_tried_again_is_not_given_up() -> None:
    tasks = [task("t1", "failed", Slot=1), task("t2", "ready", Slot=1)]
    assert not assess(service(ONE), tasks).given_up
    assert not assess(service(ONE, "any"), [task("t1", "failed", "any")]).given_up


def ended(key: str, iteration: int, **place: Any) -> dict[str, Any]:
    run = {"JobIteration": {"Index": iteration}, "DesiredState": "complete"}
    return {**task(key, "complete", "on-failure"), **run, **place}


def test_a_job_is_converged_when_its_present_run_has_ended() -> None:
    mode = {"ReplicatedJob": {"MaxConcurrent": 1, "TotalCompletions": 2}}
    job = service(mode, "on-failure", JobStatus=RUN)
    assert assess(job, [ended("t1", 7), ended("t2", 7, Slot=1)]).converged
    assert not assess(job, [ended("t1", 6), ended("t2", 6, Slot=1)]).converged
    running = {**ended("t1", 7), "Status": {"State": "running"}}
    progress = assess(job, [running, ended("t2", 7, Slot=1)])
    assert not progress.converged
    assert explain("job", progress, []) == "job: 1 of 2 tasks have completed"


def test_a_job_on_every_phone_is_converged_when_all_phones_have_done_it() -> None:
    job = service({"GlobalJob": {}}, "on-failure", JobStatus=RUN)
    done = [ended("t1", 7, NodeID="a"), ended("t2", 7, NodeID="b")]
    assert assess(job, done).converged
    assert not assess(job, [{**done[0], "Status": {"State": "running"}}, done[1]]).converged


def test_a_service_that_is_to_become_a_job_is_refused_before_anything_changes() -> None:
    news = {"service": "shop_work", "service_id": "", "job": "replicated-job"}
    with pytest.raises(CloudletError, match="give the job another name"):
        RolloutProvider().check({"service": "shop_work", "service_id": "id"}, news)


def test_a_job_of_another_mode_is_made_anew() -> None:
    olds = {"service": "shop_work", "replicas": 1, "spec_digest": "", "job": "replicated-job"}
    assert RolloutProvider().diff("shop_work", olds, olds | {"job": "global-job"}).replaces
