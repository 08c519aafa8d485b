"""A service of the first release under this one: nothing restarts until somebody edits it."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest
from fake_manager import ACCESS, Manager, talking

from components.services import verdict
from components.stacks import rollout

FIRST, NOW, EDITED = "1" * 16, "2" * 16, "3" * 16
# As the docker provider wrote it, and as this release would.
TEMPLATE = {
    "ContainerSpec": {"Image": "web:1", "Env": ["B=2", "A=1"], "Init": False},
    "RestartPolicy": {"Condition": "any", "Delay": 5_000_000_000, "Window": 0},
}
SPEC: dict[str, Any] = {
    "Name": "s",
    "Mode": {"Replicated": {"Replicas": 1.0}},
    "TaskTemplate": {
        "ContainerSpec": {"Image": "web:1", "Env": ["A=1", "B=2"], "TTY": True},
        "Resources": {},
    },
    "EndpointSpec": {"Mode": "vip"},
}
OLD: dict[str, Any] = {
    "service": "s",
    "service_id": "id",
    "replicas": 1.0,
    "spec_digest": FIRST,
    "parts": {"image": "web:1", "environment": "1"},
    "start_seconds": 0.0,
    "takes_back": True,
    **ACCESS,
}


@pytest.fixture
def manager(monkeypatch: pytest.MonkeyPatch) -> Iterator[Manager]:
    monkeypatch.setattr(verdict, "STEADY_SECONDS", 0.0)
    known = {"Name": "s", "Mode": {"Replicated": {"Replicas": 1}}, "TaskTemplate": TEMPLATE}

    def now(manager: Manager) -> dict[str, Any]:
        spec = manager.sent[-1][1] if manager.sent else known
        return {"ID": "id", "Version": {"Index": 7}, "Spec": spec}

    def tasks(manager: Manager) -> list[dict[str, Any]]:
        template = now(manager)["Spec"]["TaskTemplate"]
        running = {"DesiredState": "running", "Status": {"State": "running"}, "Spec": template}
        return [{"ID": str(number), **running} for number in range(wanted(manager))]

    def wanted(manager: Manager) -> int:
        return now(manager)["Spec"]["Mode"]["Replicated"]["Replicas"]

    made = Manager()
    made.answers |= {"/services/s": now, "/services": lambda it: [now(it)], "/tasks": tasks}
    for talk in talking(monkeypatch):
        yield talk(made)


def checked(olds: dict[str, Any], digest: str, **changes: Any) -> dict[str, Any]:
    """What the program asks for now, as Pulumi has it after a check against the state's inputs."""
    parts = OLD["parts"] | {"tty": "1"}
    asked = {key: value for key, value in OLD.items() if key != "spec_digest"}
    asked |= {"spec": SPEC, "parts": parts, "file_digest": digest, "first_digest": FIRST} | changes
    return rollout.RolloutProvider().check(olds, asked).inputs


def plans_a_change(news: dict[str, Any]) -> bool:
    return bool(rollout.RolloutProvider().diff("s", OLD, news).changes)


def test_an_unchanged_file_plans_nothing_now_and_later(capsys: pytest.CaptureFixture[str]) -> None:
    first = checked(OLD, NOW)
    assert not plans_a_change(first)
    assert "deleting them changes nothing" in capsys.readouterr().out
    assert not plans_a_change(checked(first, NOW))
    assert capsys.readouterr().out == ""


def test_an_edit_is_planned_even_of_a_line_that_the_first_release_did_not_read() -> None:
    assert plans_a_change(checked(checked(OLD, NOW), EDITED))


def test_a_scale_keeps_the_tasks_definition_as_the_provider_wrote_it(manager: Manager) -> None:
    spec = SPEC | {"Mode": {"Replicated": {"Replicas": 2.0}}}
    news = checked(OLD, NOW, replicas=2, spec=spec, parts=OLD["parts"])
    outs = rollout.RolloutProvider().update("s", OLD, news).outs
    ((_, sent, _),) = manager.sent
    assert sent["Mode"] == {"Replicated": {"Replicas": 2}}
    assert sent["TaskTemplate"] == {**TEMPLATE, "ForceUpdate": 0}
    assert outs is not None
    assert "spec" not in outs


def test_an_edited_service_is_sent_whole(manager: Manager) -> None:
    news = checked(checked(OLD, NOW), EDITED, parts=OLD["parts"] | {"environment": "2"})
    outs = rollout.RolloutProvider().update("s", OLD, news).outs
    ((_, sent, _),) = manager.sent
    assert sent["TaskTemplate"]["ContainerSpec"] == SPEC["TaskTemplate"]["ContainerSpec"]
    assert outs is not None
    assert outs["spec"] == SPEC
