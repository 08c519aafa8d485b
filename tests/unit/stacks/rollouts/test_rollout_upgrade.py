"""A service of the first release under this one: it restarts once, and loses no data."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import pytest

from components.remote.ssh import PhoneError
from components.services import image_volumes
from components.services.readiness import verdict
from components.stacks.rollouts import rollout
from tests.support.fake_manager import ACCESS, Manager, talking

FIRST, EDITED = "1" * 16, "3" * 16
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
        running = {
            "NodeID": "n",
            "DesiredState": "running",
            "Status": {"State": "running"},
            "Spec": template,
        }
        return [{"ID": str(number), **running} for number in range(wanted(manager))]

    def wanted(manager: Manager) -> int:
        return now(manager)["Spec"]["Mode"]["Replicated"]["Replicas"]

    made = Manager()
    made.answers |= {"/services/s": now, "/services": lambda it: [now(it)], "/tasks": tasks}
    for talk in talking(monkeypatch):
        yield talk(made)


def checked(olds: dict[str, Any], digest: str, **changes: Any) -> dict[str, Any]:
    """What the program asks for now, as Pulumi has it after a check against the state's inputs."""
    parts = OLD["parts"]
    asked = {key: value for key, value in OLD.items() if key != "spec_digest"}
    asked |= {"spec": SPEC, "parts": parts, "file_digest": digest} | changes
    return rollout.RolloutProvider().check(olds, asked).inputs


def test_an_unchanged_file_plans_one_restart(manager: Manager, capsys) -> None:
    provider, news = rollout.RolloutProvider(), checked(OLD, FIRST)
    assert provider.diff("s", OLD, news).changes
    printed = capsys.readouterr().out
    assert "deleting them changes nothing" in printed
    assert "s: restarts once" in printed

    outs = provider.update("s", OLD, news).outs
    ((_, sent, _),) = manager.sent
    assert sent["TaskTemplate"]["ContainerSpec"] == SPEC["TaskTemplate"]["ContainerSpec"]
    assert not provider.diff("s", outs, checked(news, FIRST)).changes
    assert capsys.readouterr().out == ""


def test_that_restart_is_planned_also_after_a_later_release_has_left_the_service_alone() -> None:
    inputs = OLD | {"spec": SPEC, "file_digest": EDITED}
    assert rollout.RolloutProvider().diff("s", OLD, checked(inputs, EDITED)).changes


def update_unread(monkeypatch, declared: list[str], definition: str = "unknown") -> None:
    """Deploys an image whose ``VOLUME`` paths only its phone knows."""
    monkeypatch.setattr(image_volumes, "declared_by", lambda *_: declared)
    monkeypatch.setattr(rollout, "_move_unnamed_data", lambda *_, **__: False)
    record = {"paths": [], "image": "mark", "definition": definition}
    rollout.RolloutProvider().update("s", OLD, checked(OLD, EDITED, image_volumes=record))


def test_an_unread_image_fails_each_up_while_its_volume_has_no_mount(manager, monkeypatch) -> None:
    for _ in range(2):
        with pytest.raises(PhoneError, match="Add `- /data` to the service's volumes"):
            update_unread(monkeypatch, ["/data/"])
    # A rollback would delete what the task has written.
    assert len(manager.sent) == 1


@pytest.mark.parametrize(("declared", "definition"), [([], "unknown"), (["/data"], "")])
def test_an_image_without_a_volume_or_of_an_unedited_service_is_deployed(
    manager, monkeypatch, declared, definition
) -> None:
    update_unread(monkeypatch, declared, definition)
