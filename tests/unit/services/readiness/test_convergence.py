"""When a service counts as running, and what a person is told when it does not."""

from __future__ import annotations

from typing import Any

import pytest

from components.services.log_stream import log_lines
from components.services.readiness.convergence import (
    assess,
    has_started,
    without_recovered_failures,
)
from components.services.readiness.explanation import explain

TEMPLATE = {"ContainerSpec": {"Image": "web:2"}, "ForceUpdate": 0}


def service(*, replicas: int = 2, update: str = "") -> dict[str, Any]:
    return {
        "Spec": {"TaskTemplate": TEMPLATE, "Mode": {"Replicated": {"Replicas": replicas}}},
        "UpdateStatus": {"State": update, "Message": "because"} if update else None,
    }


def task(
    key: str,
    state: str,
    *,
    image: str = "web:2",
    desired: str = "running",
    error: str = "",
    made: str = "2026-11-30T00:00:01Z",
) -> dict[str, Any]:
    return {
        "ID": key,
        "CreatedAt": made,
        "DesiredState": desired,
        "Spec": {"ContainerSpec": {"Image": image}, "ForceUpdate": 0},
        "Status": {"State": state, "Err": error},
    }


def test_a_service_with_all_tasks_running_is_converged() -> None:
    assert assess(service(), [task("a", "running"), task("b", "running")]).converged


def evicted_global(update, *states, restart="any"):
    """Returns the progress of a global service with a reservation, after an eviction."""
    reserving = {"Resources": {"Reservations": {"MemoryBytes": 2**30}}}
    reserving["RestartPolicy"] = {"Condition": restart}
    error = "assigned node no longer meets constraints"
    tasks = [
        task(str(at), state, desired=desired, made=f"2026-11-30T00:00:0{at}Z") | {"NodeID": "n1"}
        for at, (state, desired) in enumerate([("rejected", "shutdown"), *states])
    ]
    for one in tasks:
        one["Spec"] |= reserving
        one["Status"]["Err"] = error if one["Status"]["State"] == "rejected" else ""
    wanted = sum(one["DesiredState"] == "running" for one in tasks)
    spec = {"TaskTemplate": TEMPLATE | reserving, "Mode": {"Global": {}}}
    counts = {"Spec": spec, "ServiceStatus": {"DesiredTasks": wanted}}
    return assess(service(update=update) | counts, tasks)


@pytest.mark.parametrize("update", ["", "paused"])
@pytest.mark.parametrize("state", ["new", "pending", "rejected"])
@pytest.mark.parametrize("desired", ["ready", "running"])
def test_a_global_service_without_room_for_its_reservation_does_not_run(update, state, desired):
    progress = evicted_global(update, (state, desired))
    assert (progress.converged, progress.desired) == (False, 1)
    assert "insufficient resources on 1 node" in progress.waiting


def test_a_global_service_without_room_does_not_run_if_swarm_tries_only_once():
    assert not evicted_global("", restart="none").converged


@pytest.mark.parametrize("states", [[], [("running", "running")]])
def test_an_eviction_is_no_failure_if_the_phone_needs_no_task_or_has_one(states):
    progress = evicted_global("", *states)
    assert progress.converged
    assert not progress.waiting


def test_a_task_whose_health_check_has_not_passed_does_not_count() -> None:
    assert not assess(service(), [task("a", "running"), task("b", "starting")]).converged


def test_tasks_of_the_version_before_do_not_count() -> None:
    tasks = [task("a", "running"), task("b", "running", image="web:1")]
    assert assess(service(), tasks).running == 1


def test_a_task_in_the_old_network_is_of_the_version_before() -> None:
    tasks = [task("a", "running"), task("b", "failed", desired="shutdown", error="exit (1)")]
    for old in tasks:
        old["Spec"]["Networks"] = [{"Target": "old"}]
    progress = assess(service(update="updating"), tasks)
    assert (progress.running, progress.failed) == (0, {})


def test_a_stopped_task_has_not_failed_because_another_one_removed_its_network_first() -> None:
    error = "error while removing network: unknown network shop_back id h1st3yyq"
    tasks = [task("a", "failed", desired="shutdown", error=error), task("b", "starting")]
    assert assess(service(replicas=1, update="updating"), tasks).failed == {}


def test_a_running_update_is_waited_for() -> None:
    tasks = [task("a", "running"), task("b", "running")]
    assert not assess(service(update="updating"), tasks).converged
    assert assess(service(update="completed"), tasks).converged


def test_an_update_that_waits_for_a_phone_which_died_is_over_for_the_others() -> None:
    found: dict[str, Any] = {
        "Spec": {"TaskTemplate": TEMPLATE, "Mode": {"Global": {}}},
        "ServiceStatus": {"DesiredTasks": 2},
        "UpdateStatus": {"State": "updating"},
    }
    dead = {**task("c", "running", image="web:1", desired="shutdown"), "NodeID": "dead"}
    tasks = [task("a", "running"), task("b", "running"), dead]
    assert assess(found, tasks, {"dead"}).converged
    assert assess(found, tasks, {"dead"}).watched_seconds == 5
    assert not assess(found, tasks).converged
    assert not assess(found, [*tasks[1:], task("a", "starting")], {"dead"}).converged
    assert not assess(found, tasks[:2], {"dead"}).converged, "nobody dead keeps it"
    # In between Swarm itself asks for no task.
    found["ServiceStatus"]["DesiredTasks"] = 0
    before = [task("d", "running", image="web:1", desired="shutdown")]
    assert not assess(found, [*before, dead], {"dead"}).converged
    assert not assess(found, [task("e", "ready", desired="ready"), dead], {"dead"}).converged
    found["ServiceStatus"]["DesiredTasks"] = 2
    found["Spec"]["UpdateConfig"] = {"Monitor": 1_000_000_000}
    assert assess(found, tasks, {"dead"}).watched_seconds == 1
    found["UpdateStatus"]["State"] = "completed"
    assert assess(found, tasks, {"dead"}).watched_seconds == 0


def test_an_update_that_waits_for_a_second_task_on_one_phone_is_over_when_the_first_runs() -> None:
    found: dict[str, Any] = {
        "Spec": {"TaskTemplate": TEMPLATE, "Mode": {"Global": {}}},
        "ServiceStatus": {"DesiredTasks": 1},
        "UpdateStatus": {"State": "updating"},
    }
    here = {"NodeID": "phone"}
    twin, runs = task("b", "pending", desired="shutdown") | here, task("a", "running") | here
    assert assess(found, [runs, twin]).converged
    assert assess(found, [runs, twin]).watched_seconds == 5
    assert not assess(found, [runs]).converged
    assert not assess(found, [task("a", "starting") | here, twin]).converged
    stopping = task("c", "running", image="web:1", desired="shutdown") | {"NodeID": "other"}
    assert not assess(found, [runs, twin, stopping]).converged


def test_a_rolled_back_update_is_a_failure_although_all_tasks_run() -> None:
    progress = assess(service(update="rollback_completed"), [task("a", "running")] * 2)
    assert not progress.converged
    assert "rolled back (because)" in explain("web", progress, [])


def test_a_rolled_back_update_is_reported_with_the_error_of_what_was_taken_back() -> None:
    def failed(key: str, image: str, error: str, made: str) -> dict[str, Any]:
        return task(key, "failed", image=image, desired="shutdown", error=error, made=made)

    tasks = [
        task("a", "running", made="2026-11-30T00:00:03.5Z"),
        failed("b", "web:2", "of long ago", "2026-11-30T00:00:01.1Z"),
        failed("d", "web:3", "task: non-zero exit (3)", "2026-11-30T00:00:02.123Z"),
        failed("c", "web:1", "of the old version", "2026-11-30T00:00:02.12Z"),
    ]
    for state in ("rollback_started", "rollback_completed", "rollback_paused"):
        assert assess(service(update=state), tasks).failed == {"d": "task: non-zero exit (3)"}
    assert assess(service(update="completed"), tasks).failed == {"b": "of long ago"}


def test_a_service_scaled_to_nothing_is_converged_without_tasks() -> None:
    assert assess(service(replicas=0), []).converged


def test_a_global_service_runs_where_swarm_says_it_should() -> None:
    spec = {"TaskTemplate": TEMPLATE, "Mode": {"Global": {}}}
    found = {"Spec": spec, "ServiceStatus": {"DesiredTasks": 3}}
    assert assess(found, [task(key, "running") for key in "abc"]).converged
    assert not assess(found, [task("a", "running")]).converged


def test_of_an_update_the_message_says_that_the_new_version_is_counted() -> None:
    tasks = [task("a", "running", image="web:1"), task("b", "failed", desired="shutdown")]
    for state in ("updating", "paused"):
        text = explain("web", assess(service(update=state), tasks), [])
        assert text.startswith("web: 0 of 2 tasks run the new version; ")
    text = explain("web", assess(service(update="completed"), tasks), [])
    assert text.startswith("web: 0 of 2 tasks run; ")


def test_after_a_rollback_the_message_says_that_the_old_version_is_counted() -> None:
    progress = assess(service(update="rollback_completed"), [task("a", "running")] * 2)
    assert explain("web", progress, []).startswith("web: 2 of 2 tasks run the old version; ")


def test_of_a_global_service_the_phones_are_counted_that_where_it_failed_among_them() -> None:
    """There Swarm asks for no task while the update is paused."""
    found: dict[str, Any] = {
        "Spec": {"TaskTemplate": TEMPLATE, "Mode": {"Global": {}}},
        "ServiceStatus": {"DesiredTasks": 3},
        "UpdateStatus": {"State": "paused", "Message": "because"},
    }
    tasks = [{**task(key, "running", image="web:1"), "NodeID": key} for key in "abc"]
    tasks += [{**task("d1", "failed", desired="shutdown"), "NodeID": "d"}]
    tasks += [{**task("old", "failed", image="web:0", desired="shutdown"), "NodeID": "gone"}]
    text = explain("agent", assess(found, tasks), [])
    assert text.startswith("agent: 0 of 4 phones run the new version; the update was paused")
    del found["UpdateStatus"]
    found["ServiceStatus"]["DesiredTasks"] = 4
    tasks = [{**task(key, "running"), "NodeID": key} for key in "abc"]
    assert explain("agent", assess(found, tasks), []) == "agent: 3 of 4 phones run it"


def test_a_port_that_another_service_has_is_named() -> None:
    reason = "no suitable node (host-mode port already in use on 1 node)"
    wanted = service(replicas=1)
    ports = [{"PublishedPort": 8080, "PublishMode": "host"}, {"PublishedPort": 81}]
    wanted["Spec"]["EndpointSpec"] = {"Ports": ports}
    progress = assess(wanted, [task("a", "pending", error=reason)])
    assert "(port 8080 already in use on 1 node)" in explain("shop_web", progress, [])


def test_the_schedulers_reason_is_shown() -> None:
    reason = "no suitable node (3 nodes lack linux/arm/v7)"
    progress = assess(service(replicas=1), [task("a", "pending", error=reason)])
    assert explain("go_coffee_web", progress, []) == f"go_coffee_web: 0 of 1 tasks run; {reason}"


def test_a_task_that_never_gets_healthy_is_named_as_that() -> None:
    progress = assess(service(replicas=1), [task("a", "starting")])
    assert explain("db", progress, []) == (
        "db: 0 of 1 tasks run; 1 started, but the health check has not passed"
    )


def test_the_last_error_and_the_log_are_shown() -> None:
    failed = task("a", "failed", desired="shutdown", error="task: non-zero exit (1)")
    text = explain("web", assess(service(replicas=1), [failed]), ["no database", "bye"])
    assert text == (
        "web: 0 of 1 tasks run; its last task failed: task: non-zero exit (1)\nthe last lines of "
        "the log:\n  no database\n  bye"
    )


def test_a_log_stream_is_put_together_from_its_frames() -> None:
    def frame(text: bytes) -> bytes:
        return b"\x01\0\0\0" + len(text).to_bytes(4, "big") + text

    assert log_lines(frame(b"one\ntw") + frame(b"o\n")) == ["one", "two"]


def test_what_docker_says_of_a_log_that_it_cannot_get_is_no_line_of_it() -> None:
    def frame(stream: int, text: bytes) -> bytes:
        return bytes([stream, 0, 0, 0]) + len(text).to_bytes(4, "big") + text

    trouble = b"Error grabbing logs: rpc error: code = Unknown desc = node s5r0 is not available\n"
    assert log_lines(frame(3, trouble)) == []
    assert log_lines(frame(1, b"one\n") + frame(3, trouble) + frame(2, b"two\n")) == ["one", "two"]


def test_of_an_interface_that_docker_left_over_the_message_says_what_removes_it() -> None:
    error = "subnet sandbox join failed: error creating vxlan interface: file exists"
    failed = task("a", "failed", desired="shutdown", error=error)
    text = explain("web", assess(service(replicas=1), [failed]), [])
    assert text.endswith(
        "a restart of Docker left a network interface on the phone; `make refresh up` removes it"
    )


def once(state: str) -> dict[str, Any]:
    """A task that is to end, as its file says."""
    made = task("a", state, desired="shutdown")
    made["Spec"]["RestartPolicy"] = {"Condition": "on-failure"}
    return made


def test_an_update_to_a_task_that_ends_well_is_done_though_swarm_pauses_it() -> None:
    updated = service(replicas=1, update="paused")
    updated["Spec"]["TaskTemplate"] = {**TEMPLATE, "RestartPolicy": {"Condition": "on-failure"}}
    assert assess(updated, [once("complete")]).converged
    assert not assess(updated, [once("failed")]).converged


def test_a_service_that_ends_by_itself_and_is_started_again_gets_advice_what_to_write() -> None:
    tasks = [task("a", "complete", desired="shutdown"), task("b", "starting")]
    progress = assess(service(replicas=1), tasks)
    assert progress.failed.keys() == {"a"}
    assert "write deploy.restart_policy.condition: on-failure" in explain("web", progress, [])


def test_a_mount_that_a_phone_does_not_share_is_explained() -> None:
    error = "path / is mounted on / but it is not a shared or slave mount"
    progress = assess(service(replicas=1), [task("a", "failed", desired="shutdown", error=error)])
    assert "remove the propagation, such as `rslave`" in explain("web", progress, [])


def test_a_replica_that_ended_with_its_phone_and_is_not_replaced_counts_as_given_up() -> None:
    once = TEMPLATE | {"RestartPolicy": {"Condition": "none"}}
    found = service(replicas=1)
    found["Spec"]["TaskTemplate"] = once
    ended = task("a", "shutdown", desired="shutdown") | {"Spec": once}
    assert assess(found, [ended | {"Slot": 1}]).given_up
    assert not assess(found, [ended | {"NodeID": "drained"}]).given_up


EARLIER = task("earlier", "failed", desired="shutdown", made="2026-10-01T00:00:00Z")


def test_the_history_of_a_removed_replica_does_not_count_as_given_up() -> None:
    limited = TEMPLATE | {"RestartPolicy": {"MaxAttempts": 3}}
    tasks = [task("a", "running") | {"Slot": 1}, EARLIER | {"Slot": 2}]
    for replicas, is_given_up in ((1, False), (2, True)):
        found = service(replicas=replicas)
        found["Spec"]["TaskTemplate"] = limited
        assert assess(found, [each | {"Spec": limited} for each in tasks]).given_up is is_given_up


def test_a_task_of_an_earlier_attempt_is_not_the_start_of_this_one() -> None:
    tasks = [EARLIER | {"Slot": 1}, task("a", "preparing") | {"Slot": 1}]
    assert not has_started(service(replicas=1), tasks)


def test_a_drained_phone_is_not_counted_because_of_an_old_failure() -> None:
    spec = {"TaskTemplate": TEMPLATE, "Mode": {"Global": {}}}
    drained = [
        each | {"NodeID": "b"} for each in (EARLIER, task("b", "shutdown", desired="shutdown"))
    ]
    tasks = [task("a", "running") | {"NodeID": "a"}, *drained]
    assert assess({"Spec": spec, "ServiceStatus": {"DesiredTasks": 1}}, tasks).phones == 1


def test_a_task_that_outlives_a_failed_start_first_update_is_still_its_replica() -> None:
    kept = task("kept", "running", made="2026-09-01T00:00:00Z")
    failed = task("new", "failed", desired="shutdown", image="web:3")
    tasks = [each | {"Slot": 1, "NodeID": "n"} for each in (kept, failed)]
    found = service(replicas=1, update="rollback_completed")
    assert has_started(found, tasks)
    assert assess(found, tasks).placed == {("kept", "n")}
    assert not without_recovered_failures(assess(found, tasks)).failed
