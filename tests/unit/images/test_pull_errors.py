"""A pull that fails is reported with Docker's reason, and with a remedy that fits it."""

from __future__ import annotations

import json
from contextlib import nullcontext

import pytest

from components.images import image, pull_errors
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.services.readiness.waiting import ServiceFailedError
from components.stacks.rollouts import rollout, rollout_wait
from tests.support.fake_manager import ACCESS, Manager, talking
from tests.support.fake_registry import HOST

LIMIT = "toomanyrequests: You have reached your unauthenticated pull rate limit"
NO_NAME_SERVER = (
    'Get "https://registry-1.docker.io/v2/": dial tcp: lookup registry-1.docker.io on [::1]:53: '
    "read udp [::1]:4711->[::1]:53: read: connection refused"
)
MISSPELT = 'Get "https://gchr.io/v2/": dial tcp: lookup gchr.io on 192.168.8.1:53: no such host'


@pytest.fixture
def talk(monkeypatch):
    yield from talking(monkeypatch)


@pytest.mark.parametrize(
    ("reason", "remedy"),
    [
        (LIMIT, "The registry limits the pulls of your public address. Write a login"),
        (NO_NAME_SERVER, "The phone does not reach the registry"),
        (MISSPELT, "Correct the name or the tag"),
    ],
)
def test_the_name_is_blamed_only_if_it_may_be_wrong(talk, reason, remedy):
    def refuse(_manager):
        raise EngineError("phone-1", 500, reason)

    talk(Manager(**{"distribution__web:1__json": refuse}))
    with pytest.raises(PhoneError) as caught:
        image.ImageProvider().create({"image": "web:1", "key": "image", **ACCESS})
    assert str(caught.value).splitlines()[1].startswith(remedy)


class Phone:
    def __init__(self, reason):
        self.answer = json.dumps({"error": reason} if reason else {}).encode()
        self.pulls = []

    def request(self, _method, _path, query, headers):
        self.pulls.append((query["fromImage"], headers))
        return self.answer


@pytest.mark.parametrize(
    ("reason", "words"),
    [
        (LIMIT, f"phone-1 cannot pull the image ({LIMIT}). The registry limits the pulls"),
        ("manifest unknown", "(manifest unknown). The registry has lost this version; `make lock`"),
        ("", "phone-1 could pull the image now"),
    ],
)
def test_after_no_such_image_the_phone_pulls_once_for_the_reason(talk, monkeypatch, reason, words):
    template = {"ContainerSpec": {"Image": "web:1@sha256:1"}}
    spec = {"Name": "s", "TaskTemplate": template, "Mode": {"Replicated": {"Replicas": 1}}}
    task = {"NodeID": "n", "Spec": template, "Status": {"Err": "No such image: web:1@sha256:1"}}
    node = {"Spec": {"Labels": {"cloudlet.phone": "phone-1"}}}
    service = {"ID": "id", "Version": {"Index": 1}, "Spec": spec}
    talk(Manager(services__s=service, services=[service], tasks=[task, task], nodes__n=node))
    phone = Phone(reason)

    def fail(*_, **__):
        raise ServiceFailedError("s: its last task failed: No such image: web:1@sha256:1")

    monkeypatch.setattr(rollout_wait, "wait_converged", fail)
    monkeypatch.setattr(rollout_wait, "resume", lambda *_, **__: None)
    monkeypatch.setattr(pull_errors, "host_of", {"phone-1": HOST}.get)
    monkeypatch.setattr(pull_errors, "engine", lambda _: nullcontext(phone))
    props = {
        "service": "s",
        "service_id": "id",
        "spec": spec,
        "login": "key",
        "replicas": 1,
        **ACCESS,
    }
    with pytest.raises(PhoneError) as caught:
        rollout.RolloutProvider().create({**props, "start_seconds": 0, "takes_back": True})
    assert words in str(caught.value)
    assert ("make lock" in str(caught.value)) == (reason == "manifest unknown")
    assert phone.pulls == [("web:1@sha256:1", {"X-Registry-Auth": "key"})]


LOST = "docker.io/library/web@sha256:1"


@pytest.mark.parametrize(
    ("reason", "remedy"),
    [
        (LIMIT, "The registry limits the pulls"),
        (NO_NAME_SERVER, "The phone does not reach the registry"),
        (f'failed to resolve reference "{LOST}": {LOST}: not found', "The registry has lost this"),
        (f"manifest for {LOST} not found: manifest unknown", "The registry has lost this"),
        ("task: non-zero exit (1)\nthe last lines of the log:\n  git pull: timeout", ""),
        ('exec: "serve": executable file not found in $PATH', ""),
    ],
)
def test_a_task_of_docker_29_has_the_pulls_own_error_and_gets_its_remedy(reason, remedy):
    line = pull_errors.explain(f"s: its last task failed: {reason}", Manager(), "s", "")
    assert line.startswith(remedy)
    assert bool(line) == bool(remedy)
