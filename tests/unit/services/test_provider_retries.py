"""Pulumi repeats a step of the docker provider after a slow answer, and no other step.

The errors are worded as in the source of terraform-provider-docker 4.5, Docker's client and Swarm.
"""

import pytest

from components import dial
from components.base.errors import CloudletError
from components.compose.identifiers import NAMESPACE_LABEL
from components.remote.ssh import PhoneError
from components.services import stopping
from components.services.provider_retries import MAX_ATTEMPTS, prepare_retry, refuse_reset
from tests.support.unsteady_swarm import ACCESS, ELECTION_SECONDS, KINDS, UnsteadySwarm

DAEMON = "Error response from daemon: "
TIMEOUT = f"{DAEMON}rpc error: code = DeadlineExceeded desc = context deadline exceeded"
SSH = 'error during connect: Post "http://docker.example.com/v1.45/secrets/create": command [ssh] '
TEMPORARY = [
    f"Unable to create network: {TIMEOUT}",
    f"{DAEMON}rpc error: code = Unknown desc = The swarm does not have a leader.",
    f"{DAEMON}rpc error: code = Canceled desc = grpc: the client connection is closing",
    f"{DAEMON}This node is not a swarm manager.",
    f"{SSH}has exited with exit status 255, stderr=Timeout, server 10.0.0.1 not responding.",
    f"{SSH}stderr={dial.no_answer(['a: Permission denied', 'b: has no leader'], leaderless=True)}",
    "expected non-nil error with nil state during Create of urn:pulumi:dev::cloudlet::x::y",
    f"creating urn:pulumi:dev::x: Error fetching service information from Docker: {TIMEOUT}",
]
TAKEN = f"{DAEMON}rpc error: code = AlreadyExists desc = name conflicts with an existing object"
REAL = [
    TAKEN,
    f"{DAEMON}invalid pool request: Pool overlaps with other one on this address space",
    f"{SSH}has exited with exit status 255, stderr=user@phone: Permission denied (publickey).",
    f"{SSH}has exited with exit status 127, stderr=sh: docker: not found",
    f"{SSH}has exited with exit status 127, stderr=bash: line 1: docker: command not found",
    f"{SSH}has exited with exit status 1, stderr=dial unix docker.sock: connect: permission denied",
    f"{SSH}has exited with exit status 255, stderr=Bad configuration option: knownhostscommand",
    'error during connect: exec: "ssh": executable file not found in $PATH',
]
PROPS = {"name": "app_one", "labels": [{"label": NAMESPACE_LABEL, "value": "app"}], **ACCESS}


@pytest.fixture
def swarm(monkeypatch, clock):
    monkeypatch.setattr(stopping, "_stop_tasks", lambda _manager, _service: None)
    return UnsteadySwarm(monkeypatch, clock)


@pytest.mark.parametrize("operation", ["create", "update", "delete"])
@pytest.mark.parametrize("error", TEMPORARY)
def test_a_step_is_repeated_when_the_swarm_has_a_leader_again(swarm, clock, operation, error):
    swarm.leaderless_until = 15
    assert prepare_retry(operation, [error], "secrets", PROPS)
    assert clock.now >= 15


def test_a_retry_does_not_get_the_cached_answer_from_before_the_election(
    swarm, monkeypatch, tmp_path
):
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    lost = dial.no_answer(["a: has no leader"], leaderless=True)
    dial._write_cache("ours", ["a"], "lost", dial._epoch("ours"), lost)
    assert prepare_retry("delete", [f"{SSH}stderr={lost}"], "services", PROPS)
    assert not dial._read_cache("ours", ["a"], "lost", 3600)


@pytest.mark.parametrize("error", REAL)
def test_a_real_error_is_not_repeated_and_removes_nothing(swarm, error):
    swarm.add("secrets", {"Name": "app_one", "Labels": {NAMESPACE_LABEL: "app"}})
    assert not prepare_retry("create", [error], "secrets", PROPS)
    assert not swarm.requests


@pytest.mark.parametrize("kind", KINDS)
def test_only_the_object_of_the_lost_attempt_is_removed_before_the_next(swarm, kind):
    other = swarm.add(kind, {"Name": "app_one_more", "Labels": {NAMESPACE_LABEL: "app"}})
    swarm.add(kind, {"Name": "app_one", "Labels": {NAMESPACE_LABEL: "app"}})
    assert prepare_retry("create", [TAKEN, TIMEOUT], kind, PROPS)
    assert [*swarm.objects[kind]] == [other]


def test_somebody_elses_object_stays_and_the_attempts_end(swarm):
    theirs = swarm.add("networks", {"Name": "app_one", "Labels": {}})
    errors = [TIMEOUT]
    while prepare_retry("create", errors, "networks", PROPS):
        errors.insert(0, TAKEN)
    assert (len(errors), [*swarm.objects["networks"]]) == (MAX_ATTEMPTS, [theirs])


def test_a_lost_quorum_ends_the_attempts_with_the_next_steps(swarm):
    swarm.leaderless_until = 100 * ELECTION_SECONDS
    with pytest.raises(PhoneError, match="Start the managers that are off"):
        prepare_retry("create", [TIMEOUT], "networks", PROPS)


@pytest.mark.parametrize("earlier", [[], [TIMEOUT]], ids=["killed run", "lost reply"])
def test_the_deletion_of_a_missing_object_names_the_refresh(swarm, earlier):
    with pytest.raises(PhoneError, match=r"app_one is deleted.*`make refresh`"):
        prepare_retry("delete", [f"{DAEMON}secret x not found", *earlier], "secrets", PROPS)


@pytest.mark.parametrize("error", REAL)
def test_no_other_error_counts_as_a_deletion(swarm, error):
    assert not prepare_retry("delete", [error], "secrets", PROPS)


def test_an_error_left_in_the_state_resets_no_deployed_service():
    service = {"urn": "web", "type": "docker:index/service:Service", "id": "s1"}
    failed = service | {"initErrors": [TIMEOUT]}
    rollout = {"urn": "r", "type": "pulumi-python:dynamic/cloudlet:Rollout", "id": "app_web"}
    rollout["inputs"] = {"service_id": "s1"}
    refuse_reset("web", [service, rollout])
    refuse_reset("web", [failed])
    with pytest.raises(CloudletError, match=r"app_web runs, but.*`make refresh`"):
        refuse_reset("web", [failed, rollout])
