"""A stopped service starts again as it was when its last hold ends, and no earlier."""

from copy import deepcopy
from itertools import permutations

import pytest

from components.compose.identifiers import (
    NOWHERE,
    OWNER_STOPPED_LABEL,
    SCHEDULE_LABEL,
    TIMETABLE_LABEL,
    TIMEZONE_LABEL,
)
from components.services import holds, jobs
from components.services.holds import Hold
from components.services.sending import wants_tasks


def spec(mode):
    task = {"ContainerSpec": {"Image": "web:1"}, "Placement": {"Constraints": ["a == b"]}}
    return {"Labels": {"own": "label"}, "Mode": mode, "TaskTemplate": task}


@pytest.mark.parametrize("mode", [{"Replicated": {"Replicas": 3}}, {"Global": {}}])
def test_a_service_that_was_stopped_twice_gets_its_tasks_back(mode):
    before = spec(mode)
    service = deepcopy(before)
    for _ in range(2):
        holds.begin(service, Hold.UPDATE)
    is_nowhere = NOWHERE in service["TaskTemplate"]["Placement"]["Constraints"]
    assert is_nowhere or service["Mode"] == {"Replicated": {"Replicas": 0}}
    holds.end(service, Hold.UPDATE)
    assert service == before


def test_a_one_time_service_does_not_do_its_work_again():
    service = spec({"Replicated": {"Replicas": 1}})
    holds.begin(service, Hold.UPDATE, has_ended=True)
    holds.end(service, Hold.UPDATE)
    assert service["Mode"] == {"Replicated": {"Replicas": 0}}


each_pair = pytest.mark.parametrize(
    "pair", [*permutations(Hold, 2)], ids=lambda pair: "-".join(hold.name for hold in pair)
)
MODES = [{"Replicated": {"Replicas": 3}}, {"Global": {}}, {"ReplicatedJob": {"MaxConcurrent": 2}}]


def held(service, pair):
    service = deepcopy(service)
    for hold in pair:
        holds.begin(service, hold)
    return service


@each_pair
@pytest.mark.parametrize("mode", MODES, ids=min)
def test_a_service_starts_when_its_last_hold_ends(pair, mode):
    for first, last in permutations(pair):
        service = held(spec(mode), pair)
        holds.end(service, first)
        assert not wants_tasks(service)
        holds.end(service, last)
        assert service == spec(mode)


@each_pair
def test_a_job_gets_its_schedule_back_when_its_last_hold_ends(pair):
    before = spec({"Replicated": {"Replicas": 0}})
    before["Labels"] = {SCHEDULE_LABEL: "* * * * *", TIMEZONE_LABEL: "UTC", TIMETABLE_LABEL: ""}
    for first, last in permutations(pair):
        job = held(before, pair)
        holds.end(job, first)
        assert jobs.is_held(job)
        holds.end(job, last)
        assert job == before


@each_pair
def test_no_hold_starts_a_service_that_its_owner_has_stopped(pair):
    before = spec({"Replicated": {"Replicas": 0}})
    before["Labels"][OWNER_STOPPED_LABEL] = "true"
    service = held(before, pair)
    for hold in pair:
        holds.end(service, hold)
    assert service == before


@pytest.mark.parametrize(
    "reasons",
    [*permutations(["update", "move", "newer-data", "renewal", "ports"], 2)],
    ids="-".join,
)
def test_the_labels_of_an_older_cloudlet_give_the_replicas_back(reasons):
    labels = [f"cloudlet.stopped-for-{reason}" for reason in reasons]
    for first, last in permutations(labels):
        service = spec({"Replicated": {"Replicas": 0}})
        service["Labels"] |= {labels[0]: "3", labels[1]: "0"}
        holds.end(service, Hold(first))
        assert not wants_tasks(service)
        holds.end(service, Hold(last))
        assert service == spec({"Replicated": {"Replicas": 3}})


@pytest.mark.parametrize("mode", MODES, ids=min)
def test_a_second_hold_does_not_rerun_a_one_time_service(mode):
    for order in permutations([Hold.UPDATE, Hold.MOVE]):
        service = spec(deepcopy(mode))
        holds.begin(service, Hold.UPDATE, has_ended=True)
        holds.begin(service, Hold.MOVE)
        for hold in order:
            holds.end(service, hold)
        assert not wants_tasks(service)
