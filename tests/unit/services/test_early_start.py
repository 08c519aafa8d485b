"""A new service starts while the docker provider waits, but never too early."""

from __future__ import annotations

from contextlib import nullcontext
from threading import Event
from typing import Any

import pytest

from components.compose import ComposeFile, load_files
from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.services import early_start
from components.services.early_start import may_start_early, start
from components.services.specs.drift import changed_keys
from tests.support.fake_manager import Manager

SPEC = {"Name": "web", "TaskTemplate": {"ContainerSpec": {"Image": "web:1"}}}
PROPS = {"spec": SPEC, "login": "me"}


@pytest.fixture
def manager(monkeypatch: pytest.MonkeyPatch) -> Manager:
    """The provider makes the service after the second look."""
    errors = [EngineError("phone-1", 404, "no such service")] * 2

    def service(_manager: Manager) -> dict[str, Any]:
        if errors:
            raise errors.pop()
        idle = {"Mode": {"Replicated": {"Replicas": 0}}, "TaskTemplate": {}}
        return {"ID": "s1", "Version": {"Index": 1}, "Spec": idle}

    made = Manager(services__web=service)
    monkeypatch.setattr(early_start, "manager_of", lambda _: nullcontext(made))
    monkeypatch.setattr(early_start, "_POLL_SECONDS", 0.001)
    return made


def test_the_rollout_after_an_early_start_changes_a_label_and_no_task(manager: Manager) -> None:
    start(PROPS, [], Event())
    ((_, sent, _),) = manager.sent
    assert changed_keys(SPEC, sent) == ["deploy.labels"]
    assert manager.headers == [{"X-Registry-Auth": "me"}]


def test_no_task_starts_while_its_image_is_on_its_way(
    manager: Manager, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(early_start, "_TIMEOUT_SECONDS", 0.1)
    start(PROPS, [Event()], Event())
    assert not manager.sent


def test_nothing_is_sent_after_the_rollout_has_begun(manager: Manager) -> None:
    over = Event()
    over.set()
    start(PROPS, [], over)
    assert not manager.sent


def test_a_broken_connection_leaves_the_start_to_the_rollout(manager: Manager) -> None:
    def broken(_manager: Manager) -> None:
        raise PhoneError("phone-1: the connection broke")

    manager.answers["/services/web"] = broken
    start(PROPS, [], Event())
    assert not manager.sent


@pytest.mark.parametrize(
    ("policy", "early"),
    [
        ("delay: 1s", True),
        ("condition: none", False),
        ("condition: on-failure", False),
        ("max_attempts: 2", False),
    ],
)
def test_only_a_service_that_runs_for_ever_starts_early(policy: str, early: bool) -> None:
    text = f"services: {{web: {{image: web, deploy: {{restart_policy: {{{policy}}}}}}}}}"
    file = ComposeFile(source="shop.yml", text=text)
    stack = load_files([file], stack="shop", variables={}, read=lambda _: b"")
    assert may_start_early(stack.services["web"]) is early
