"""The resource of a phone's ``daemon.json``, on a phone that is off when it is to change."""

from __future__ import annotations

import json
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest

from components.phones import docker_config
from components.phones.docker_config import DockerConfigProvider
from components.remote.ssh import Host, UnreachableError
from tests.support.fake_registry import HOST

KEYS = {"log-driver": "local", "registry-mirrors": ["http://10.0.0.1:5082"]}
PROPS: dict[str, Any] = {"phone": HOST.to_inputs(), "keys": KEYS, "found": ""}


@pytest.fixture(autouse=True)
def off(monkeypatch: pytest.MonkeyPatch) -> None:
    def connect(_host: Host) -> Any:
        raise UnreachableError("phone-1 does not answer at 192.0.2.1:22: it is off.")

    monkeypatch.setattr(docker_config, "connect", connect)


@pytest.mark.parametrize(
    "keys",
    [
        {**KEYS, "registry-mirrors": ["http://10.0.0.2:5082"]},
        {**KEYS, "insecure-registries": ["10.0.0.2:5080"]},
        {"log-driver": "local"},
    ],
)
def test_a_registry_moves_though_a_phone_is_off_and_the_next_plan_has_that_phone(
    keys: dict[str, Any], monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(docker_config, "echo_once", print)
    news = PROPS | {"keys": keys}
    outs = DockerConfigProvider().update("", PROPS, news).outs or {}
    assert capsys.readouterr().out == (
        "phone-1 does not answer at 192.0.2.1:22: it is off. So this phone does not know the "
        "lab's new registry, and cannot pull images from there. When the phone is back, run `make "
        "refresh up`. If it will not come back, remove the phone from cloudlet:phones\n"
    )
    assert outs["late"]
    assert DockerConfigProvider().diff("", outs, news).changes
    assert not DockerConfigProvider().diff("", outs, PROPS).changes


class Docker:
    """Remembers what it was asked to take away."""

    def __init__(self, _session: object = None) -> None:
        self.gone: list[str] = []

    def delete(self, path: str, **_: object) -> None:
        self.gone.append(path)

    def close(self) -> None:
        pass


@pytest.mark.parametrize("late", [True, False])
def test_a_phone_that_comes_back_gives_up_the_registry_that_has_moved_from_it(
    late: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    docker = Docker()
    monkeypatch.setattr(docker_config, "connect", lambda _: nullcontext())
    monkeypatch.setattr(docker_config, "Engine", lambda _: docker)
    monkeypatch.setattr(docker_config, "_read", lambda _: "{}")
    monkeypatch.setattr(docker_config, "_write", lambda *_: None)
    news = PROPS | {"keys": {**KEYS, "registry-mirrors": ["http://10.0.0.2:5082"]}}
    outs = DockerConfigProvider().update("", PROPS | ({"late": True} if late else {}), news).outs
    assert outs == news
    found = ["/containers/cloudlet-registry", "/volumes/cloudlet-registry"]
    assert docker.gone == (found if late else [])


@pytest.mark.parametrize("earlier", [True, False])
def test_a_phone_that_is_added_again_keeps_no_old_registry(
    earlier: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    docker, written = Docker(), [""]
    before = {"debug": True, "registry-mirrors": ["http://mirror.example"]}
    theirs = ["http://10.0.0.9:5082", "http://mirror.example"]
    there = {**before, "registry-mirrors": theirs} if earlier else before
    monkeypatch.setattr(docker_config, "connect", lambda _: nullcontext())
    monkeypatch.setattr(docker_config, "Engine", lambda _: docker)
    monkeypatch.setattr(docker_config, "_read", lambda _: json.dumps(there))
    monkeypatch.setattr(docker_config, "_write", lambda *args: written.append(args[2]))
    monkeypatch.setattr(docker_config, "run_script", lambda *_: "")
    monkeypatch.setattr(docker_config, "_runs_tasks", lambda _: False)
    DockerConfigProvider().create(PROPS | {"found": json.dumps(before)})
    mirrors = ["http://mirror.example", "http://10.0.0.1:5082"]
    assert written[-1] == {"debug": True, "log-driver": "local", "registry-mirrors": mirrors}
    assert bool(docker.gone) == earlier


@pytest.mark.parametrize(
    ("there", "scripts"), [(KEYS, []), ({"registry-mirrors": KEYS["registry-mirrors"]}, ["reload"])]
)
def test_a_phone_that_is_taken_over_keeps_its_registry_and_its_tasks(
    there: dict[str, Any], scripts: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    docker, ran = Docker(), list[str]()
    monkeypatch.setattr(docker_config, "connect", lambda _: nullcontext(SimpleNamespace(host=HOST)))
    monkeypatch.setattr(docker_config, "Engine", lambda _: docker)
    monkeypatch.setattr(docker_config, "_read", lambda _: json.dumps(there))
    monkeypatch.setattr(docker_config, "run_script", lambda *words, **_: ran.extend(words[3:]))
    monkeypatch.setattr(docker_config, "_runs_tasks", lambda _: True)
    DockerConfigProvider().create(PROPS)
    assert (docker.gone, ran) == ([], scripts)


@pytest.mark.parametrize(
    "changes",
    [
        {"keys": {**KEYS, "log-driver": "journald"}},
        {
            "keys": {**KEYS, "registry-mirrors": []},
            "phone": {**HOST.to_inputs(), "host": "192.0.2.2"},
        },
    ],
)
def test_whatever_else_is_to_change_needs_the_phone(changes: dict[str, Any]) -> None:
    with pytest.raises(UnreachableError):
        DockerConfigProvider().update("", PROPS, PROPS | changes)


@pytest.mark.parametrize(
    ("version", "keys"),
    [
        ("Docker version 28.3.3, build 980b856", []),
        ("Docker version 29.2.1, build 1", ["dns", "default-address-pools"]),
        ("Docker version 29.5.3, build 1", ["default-address-pools"]),
        ("Docker version 29.8.2, build 1", []),
        ("", ["dns", "default-address-pools"]),
    ],
)
def test_the_owner_is_warned_of_keys_that_a_reload_damages(version, keys, monkeypatch, capsys):
    session = SimpleNamespace(host=HOST, run=lambda _: SimpleNamespace(stdout=version))
    owners = json.dumps({**KEYS, "dns": ["192.0.2.53"], "default-address-pools": []})
    monkeypatch.setattr(docker_config, "connect", lambda _: nullcontext(session))
    monkeypatch.setattr(docker_config, "run_script", lambda *_, **__: owners)
    DockerConfigProvider().create(PROPS | {"found": owners})
    assert [line.split('"')[1] for line in capsys.readouterr().out.splitlines()] == keys


LIMITS = {"log-driver": "local", "log-opts": {"max-size": "5m", "max-file": "2"}}


@pytest.mark.parametrize(
    ("old", "new", "action"),
    [
        ({}, {**LIMITS, "network-diagnostic-port": 7945}, "reload"),
        ({"log-driver": "json-file"}, {**LIMITS, "log-driver": "json-file"}, "reload"),
        # Only a restart shows whether Docker starts with these, and can undo them.
        ({"log-driver": "syslog"}, {**LIMITS, "log-driver": "syslog"}, "write"),
        ({"log-driver": "syslog"}, LIMITS, "write"),
        ({}, {**LIMITS, "mtu": 1400}, "write"),
        (LIMITS, {**LIMITS, "log-opts": {"max-size": "9m"}}, "write"),
    ],
)
def test_the_first_limits_of_logs_restart_no_task(old, new, action, monkeypatch):
    ran = list[str]()
    monkeypatch.setattr(docker_config, "connect", lambda _: nullcontext(SimpleNamespace(host=HOST)))
    monkeypatch.setattr(docker_config, "_read", lambda _: json.dumps(old))
    monkeypatch.setattr(docker_config, "run_script", lambda *words, **_: ran.extend(words[3:]))
    DockerConfigProvider().update("", PROPS | {"keys": old}, PROPS | {"keys": new})
    assert ran == [action]
