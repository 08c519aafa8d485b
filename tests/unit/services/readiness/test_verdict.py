"""When a rollout has succeeded, and when it has failed."""

from dataclasses import replace

import pytest

from components.services.readiness.convergence import Progress
from components.services.readiness.verdict import (
    FAILED,
    Failures,
    Goal,
    Listeners,
    RolloutSample,
    RolloutState,
    Verdict,
    is_overdue,
    judge,
)

NONE_RUNS = Progress(running=0, desired=1, updating=False)
RUNS = replace(NONE_RUNS, running=1)
ENDED = replace(RUNS, ended=1)
PULLS = replace(NONE_RUNS, preparing=1)
NOT_HEALTHY = replace(NONE_RUNS, starting_tasks=frozenset({"task"}))
UNPLACED = replace(NONE_RUNS, waiting="no suitable node")
UNALLOCATED = replace(NONE_RUNS, unallocated=1)
PAUSED = replace(NONE_RUNS, stop_message="the update was paused")
JOB_RUNS = replace(RUNS, job=True)
SERVER = Goal()
UPDATED_SERVER = Goal(fails_at_first_crash=True)
LOADS = Listeners(awaited=1)
SILENT = Listeners(awaited=1, problem="does not listen")
NO_CURL = Failures(check_lacks_program=True)


def look(progress, **more):
    return RolloutSample(at=0, progress=progress, **more)


def failed(count, error="task: non-zero exit (1)", **more):
    return Failures(errors=[error] * count, **{"is_failing": True, **more})


def unhealthy(count, **more):
    return failed(count, "unhealthy container", unhealthy=count, **more)


def case(name, *steps, goal=SERVER):
    """Each step has the seconds since the start, what is seen then, and the state after it."""
    return pytest.param(goal, steps, id=name)


CASES = [
    case(
        "a task without a health check is watched for a second",
        (0, look(NONE_RUNS), RolloutState.STARTING),
        (2, look(RUNS), RolloutState.WATCHING),
        (2.75, look(RUNS), RolloutState.WATCHING),
        (3, look(RUNS), RolloutState.SUCCEEDED),
    ),
    case(
        "the watch begins again after a break",
        (0, look(RUNS), RolloutState.WATCHING),
        (0.5, look(NONE_RUNS), RolloutState.STARTING),
        (1, look(RUNS), RolloutState.WATCHING),
        (2, look(RUNS), RolloutState.SUCCEEDED),
    ),
    case(
        "a healthy task needs no watch, once Swarm has counted the tasks",
        (0, look(RUNS, has_health_check=True), RolloutState.WATCHING),
        (0.25, look(RUNS, has_health_check=True), RolloutState.SUCCEEDED),
    ),
    case(
        "after a failure, even a healthy task is watched for ten seconds",
        (5, look(RUNS, failures=failed(1), has_health_check=True), RolloutState.WATCHING),
        (14, look(RUNS, failures=failed(1), has_health_check=True), RolloutState.WATCHING),
        (15, look(RUNS, failures=failed(1), has_health_check=True), RolloutState.SUCCEEDED),
    ),
    case(
        "the file may ask for a longer watch",
        (0, look(RUNS), RolloutState.WATCHING),
        (19, look(RUNS), RolloutState.WATCHING),
        (20, look(RUNS), RolloutState.SUCCEEDED),
        goal=Goal(monitor_seconds=20),
    ),
    case(
        "a task that has ended well needs no longer watch",
        (0, look(ENDED), RolloutState.WATCHING),
        (1, look(ENDED), RolloutState.SUCCEEDED),
        goal=Goal(monitor_seconds=20),
    ),
    case(
        "a task that may end is watched for five seconds",
        (0, look(RUNS), RolloutState.WATCHING),
        (4, look(RUNS), RolloutState.WATCHING),
        (5, look(RUNS), RolloutState.SUCCEEDED),
        goal=Goal(may_end=True),
    ),
    case(
        "an update that waits only for a dead phone is watched as Swarm would",
        (0, look(replace(RUNS, watched_seconds=5)), RolloutState.WATCHING),
        (5, look(replace(RUNS, watched_seconds=5)), RolloutState.WATCHING),
        (6, look(replace(RUNS, watched_seconds=5)), RolloutState.SUCCEEDED),
    ),
    case(
        "an update is not over while Swarm is at it",
        (0, look(replace(RUNS, updating=True)), RolloutState.STARTING),
        (60, look(replace(RUNS, updating=True)), RolloutState.STARTING),
    ),
    case(
        "the time in which Swarm watches an update counts",
        (0, look(replace(RUNS, updating=True)), RolloutState.STARTING),
        (5, look(RUNS), RolloutState.SUCCEEDED),
    ),
    case(
        "an update that Swarm hardly watches is watched for a second",
        (0, look(replace(NONE_RUNS, updating=True)), RolloutState.STARTING),
        (5, look(replace(RUNS, updating=True)), RolloutState.STARTING),
        (5.25, look(RUNS), RolloutState.WATCHING),
        (6, look(RUNS), RolloutState.SUCCEEDED),
    ),
    case(
        "a task that others wait for must end",
        (0, look(RUNS), RolloutState.WORKING),
        (900, look(RUNS), RolloutState.WORKING),
        (901, look(ENDED), RolloutState.WATCHING),
        (902, look(ENDED), RolloutState.SUCCEEDED),
        goal=Goal(until_done=True),
    ),
    case(
        "a task that Swarm does not allocate fails soon, even while others start",
        (5, look(UNALLOCATED, idle_seconds=0), RolloutState.STARTING),
        (25, look(UNALLOCATED, idle_seconds=0), RolloutState.STARTING),
        (26, look(UNALLOCATED, idle_seconds=0), RolloutState.UNALLOCATED),
    ),
    case(
        "a task that listens is a server, and is not watched for its end",
        (0, look(RUNS, listeners=Listeners(listening=1)), RolloutState.WATCHING),
        (1, look(RUNS, listeners=Listeners(listening=1)), RolloutState.SUCCEEDED),
        goal=Goal(may_end=True),
    ),
    case(
        "a paused update fails at once",
        (0, look(PAUSED), RolloutState.STOPPED_BY_SWARM),
    ),
    case(
        "a server is watched twice as long as it needed to listen",
        (0, look(RUNS, listeners=LOADS), RolloutState.LOADING),
        (8, look(RUNS, listeners=Listeners(loading_seconds=8)), RolloutState.WATCHING),
        (23, look(RUNS, listeners=Listeners(loading_seconds=8)), RolloutState.WATCHING),
        (24, look(RUNS, listeners=Listeners(loading_seconds=8)), RolloutState.SUCCEEDED),
    ),
    case(
        "waiting for a port never ends in a timeout",
        (299, look(NONE_RUNS), RolloutState.STARTING),
        (400, look(RUNS, listeners=LOADS), RolloutState.LOADING),
        (420, look(RUNS), RolloutState.WATCHING),
        (421, look(RUNS), RolloutState.SUCCEEDED),
    ),
    case(
        "an updated server fails at its first crash, even just after its image was sent",
        (20, look(NONE_RUNS, failures=failed(1), idle_seconds=20), RolloutState.CRASHED),
        goal=UPDATED_SERVER,
    ),
    case(
        "an updated server may crash while its database starts",
        (
            9,
            look(NONE_RUNS, failures=failed(1), idle_seconds=0, servers_ready_since=9),
            RolloutState.WAITING_FOR_OTHERS,
        ),
        (
            99,
            look(NONE_RUNS, failures=failed(2), servers_ready_since=60),
            RolloutState.STARTING,
        ),
        (
            105,
            look(RUNS, failures=failed(2, is_failing=False), listeners=LOADS),
            RolloutState.LOADING,
        ),
        (120, look(NONE_RUNS, failures=failed(3)), RolloutState.CRASHED),
        goal=UPDATED_SERVER,
    ),
    case(
        "a server's time to listen also counts from the start of its database",
        (120, look(RUNS, listeners=SILENT, seconds_since_other_server=20), RolloutState.LOADING),
        (
            220,
            look(RUNS, listeners=SILENT, seconds_since_other_server=120),
            RolloutState.NOT_LISTENING,
        ),
        goal=Goal(listen_seconds=120),
    ),
    case(
        "a health check's program may be missing only during the start period",
        (5, look(NOT_HEALTHY, failures=NO_CURL), RolloutState.STARTING),
        (34, look(NOT_HEALTHY, failures=NO_CURL), RolloutState.STARTING),
        (35, look(NOT_HEALTHY, failures=NO_CURL), RolloutState.CANNOT_START),
        goal=Goal(check_start_period=30),
    ),
    case(
        "a task that Swarm does not start again fails at once",
        (0, look(replace(NONE_RUNS, given_up=True), idle_seconds=0), RolloutState.GIVEN_UP),
    ),
    case(
        "a missing command fails the third time, even while others start",
        (5, look(NONE_RUNS, failures=failed(2, "exec format error")), RolloutState.STARTING),
        (
            10,
            look(NONE_RUNS, failures=failed(3, "exec format error"), idle_seconds=0),
            RolloutState.CANNOT_START,
        ),
    ),
    case(
        "an image's health check without its program fails with the first task",
        (5, look(NOT_HEALTHY, failures=Failures(check_lacks_program=True)), RolloutState.STARTING),
        (
            9,
            look(NONE_RUNS, failures=unhealthy(1, check_lacks_program=True)),
            RolloutState.CANNOT_START,
        ),
    ),
    case(
        "a service that crashes alone fails the sixth time",
        (25, look(NONE_RUNS, failures=failed(5)), RolloutState.STARTING),
        (30, look(NONE_RUNS, failures=failed(6)), RolloutState.KEEPS_FAILING),
    ),
    case(
        "a service may crash while others start, and for 90 seconds after that",
        (
            600,
            look(NONE_RUNS, failures=failed(99), idle_seconds=0),
            RolloutState.WAITING_FOR_OTHERS,
        ),
        (689, look(NONE_RUNS, failures=failed(99), idle_seconds=89), RolloutState.STARTING),
        (690, look(NONE_RUNS, failures=failed(99), idle_seconds=90), RolloutState.KEEPS_FAILING),
    ),
    case(
        "after many crashes, a task that is starting gets its time",
        (99, look(NOT_HEALTHY, failures=failed(9, is_failing=False)), RolloutState.STARTING),
    ),
    case(
        "two unhealthy tasks fail, but not before 90 seconds",
        (89, look(NONE_RUNS, failures=unhealthy(2)), RolloutState.STARTING),
        (90, look(NONE_RUNS, failures=unhealthy(2)), RolloutState.KEEPS_FAILING),
    ),
    case(
        "one unhealthy task is not enough",
        (99, look(NONE_RUNS, failures=unhealthy(1)), RolloutState.STARTING),
    ),
    case(
        "a task may look for a phone for 45 seconds without a break",
        (0, look(UNPLACED), RolloutState.STARTING),
        (40, look(NONE_RUNS), RolloutState.STARTING),
        (50, look(UNPLACED), RolloutState.STARTING),
        (95, look(UNPLACED), RolloutState.STARTING),
        (96, look(UNPLACED), RolloutState.NO_PHONE),
    ),
    case(
        "an update may stall for 20 seconds beyond its delay",
        (0, look(replace(NONE_RUNS, is_stalled=True)), RolloutState.STARTING),
        (80, look(replace(NONE_RUNS, is_stalled=True)), RolloutState.STARTING),
        (81, look(replace(NONE_RUNS, is_stalled=True)), RolloutState.STALLED),
        goal=Goal(delay_seconds=60),
    ),
    case(
        "a service has five minutes, and the time of its health check",
        (360, look(NOT_HEALTHY), RolloutState.STARTING),
        (361, look(NOT_HEALTHY), RolloutState.TIMED_OUT),
        goal=Goal(health_seconds=60),
    ),
    case(
        "a shorter timeout also leaves the health check its time",
        (80, look(NOT_HEALTHY), RolloutState.STARTING),
        (81, look(NOT_HEALTHY), RolloutState.TIMED_OUT),
        goal=Goal(timeout_seconds=20, health_seconds=60),
    ),
    case(
        "the five minutes begin after the pull",
        (1000, look(PULLS), RolloutState.PULLING),
        (1300, look(NONE_RUNS), RolloutState.STARTING),
        (1301, look(NONE_RUNS), RolloutState.TIMED_OUT),
    ),
    case(
        "a pull has half an hour",
        (1800, look(PULLS), RolloutState.PULLING),
        (1801, look(PULLS), RolloutState.TIMED_OUT),
    ),
    case(
        "a health check may ask for more than half an hour",
        (2300, look(NOT_HEALTHY), RolloutState.STARTING),
        (2301, look(NOT_HEALTHY), RolloutState.TIMED_OUT),
        goal=Goal(health_seconds=2000),
    ),
    case(
        "a job has an hour",
        (3600, look(JOB_RUNS), RolloutState.WORKING),
        (3601, look(JOB_RUNS), RolloutState.TIMED_OUT),
    ),
    case(
        "success at the last look counts",
        (300, look(RUNS), RolloutState.WATCHING),
        (301, look(RUNS), RolloutState.SUCCEEDED),
    ),
]


@pytest.mark.parametrize(("goal", "steps"), CASES)
def test_a_rollout_goes_through_its_states(goal, steps):
    verdict = Verdict()
    for at, seen, state in steps:
        assert verdict.state not in {*FAILED, RolloutState.SUCCEEDED}, f"it was over before {at} s"
        verdict = judge(goal, verdict, replace(seen, at=at))
        assert verdict.state is state, f"at {at} s"


def test_each_state_has_a_case():
    assert {state for each in CASES for _, _, state in each.values[1]} == set(RolloutState)


@pytest.mark.parametrize(
    ("goal", "excused_until", "progress", "overdue"),
    [
        (Goal(health_seconds=60), 0, NOT_HEALTHY, True),
        (Goal(health_seconds=60), 1, NOT_HEALTHY, False),
        (Goal(health_seconds=60), 0, NONE_RUNS, False),
        (Goal(health_seconds=60, until_done=True), 0, NOT_HEALTHY, False),
        (Goal(), 0, NOT_HEALTHY, False),
    ],
)
def test_only_a_server_past_the_time_of_its_health_check_is_overdue(
    goal, excused_until, progress, overdue
):
    seen = RolloutSample(at=61, progress=progress)
    assert is_overdue(goal, Verdict(excused_until=excused_until), seen) is overdue
