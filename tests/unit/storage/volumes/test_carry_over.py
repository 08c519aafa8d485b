"""The anonymous volumes of several tasks reach the volume of their slot or phone."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from components.compose import slots
from components.compose.model import Mount
from components.compose.storage import home_constraint
from components.remote.ssh import Host, PhoneError
from components.storage.volumes import anonymous_volumes

FIRST = "x_of-web-data"
NAMES = [slots.name_for(FIRST, slot) for slot in (1, 2, 3)]
LOGIN = {"host": "127.0.0.1", "port": 1, "user": "user", "key_file": "key"}
HOSTS = {name: Host(name=name, host_key=name, **LOGIN) for name in "ab"}


class Phone:
    """A Docker with the anonymous volume of each of the ``tasks``, which it names after them."""

    def __init__(self, *tasks):
        self.tasks, self.holder = [*tasks], []

    def get(self, path, filters=None):
        if path == "/containers/json":
            return [{"Labels": {"com.docker.swarm.task.name": f"x_web.{filters['volume'][0]}.id"}}]
        return {"HostConfig": {"Mounts": self.holder}}

    def post(self, path, body, **_):
        if path == "/containers/create":
            self.holder = body["HostConfig"]["Mounts"]
            assert len({mount["Target"] for mount in self.holder}) == len(self.holder)

    def delete(self, *_, **__):
        pass


@pytest.fixture
def lab(monkeypatch):
    made = SimpleNamespace(phones={}, labels={}, copied={}, homes={})

    def nodes(_manager):
        return {name: {"Spec": {"name": name}, "Status": {"State": "ready"}} for name in HOSTS}

    def unnamed(host, *_):
        tasks = made.phones[host.name].tasks
        return "\n".join(f"unnamed x_web image {task} /data" for task in tasks)

    def drain(*_):
        for phone in made.phones.values():
            phone.tasks = []

    def copy(_source, data, target, _echo):
        made.copied[data.volume] = target.volume, target.host.name

    for name, imitation in {
        "engine": lambda host: nullcontext(made.phones[host.name]),
        "inspect_service": lambda *_: {"Spec": {"Labels": made.labels}},
        "update_spec": lambda _, __, change: change({"Labels": made.labels}),
        "nodes_by_id": nodes,
        "name_of": lambda node: node["Spec"]["name"],
        "drain": drain,
        "_copy": copy,
        "_is_free": lambda *_: True,
    }.items():
        monkeypatch.setattr(anonymous_volumes, name, imitation)
    monkeypatch.setattr(anonymous_volumes.on_phones, "run", unnamed)
    monkeypatch.setattr(anonymous_volumes.in_swarm, "homes", lambda _: made.homes)
    monkeypatch.setattr(anonymous_volumes.replacing, "room", Mock())
    monkeypatch.setattr(anonymous_volumes.replacing, "check_room", Mock())
    return made


def carry_over(lab, volumes, mode=None):
    """Sends a spec with these volumes at /data. Without a ``mode``, they are pinned to a."""
    lab.homes = {} if mode else {name: ["a"] for name in volumes}
    mounts = slots.folded(Mount(type="volume", source=name, target="/data") for name in volumes)
    sent = [{"Type": "volume", "Source": mount.source, "Target": "/data"} for mount in mounts]
    spec = {
        "Name": "x_web",
        "Labels": {"com.docker.stack.namespace": "x"},
        "Mode": mode or {"Replicated": {"Replicas": len(volumes)}},
        "TaskTemplate": {
            "ContainerSpec": {"Mounts": sent},
            "Placement": {"Constraints": [*map(home_constraint, lab.homes)]},
        },
    }
    manager = Mock(get=lambda *_, **__: [{"NodeID": name} for name in HOSTS])
    return anonymous_volumes.carry_over(manager, HOSTS, spec, print)


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_each_replica_gets_its_own_files_on_the_volumes_phone(lab, monkeypatch, is_interrupted):
    lab.phones = {"a": Phone("2"), "b": Phone("3", "1")}
    if is_interrupted:
        with monkeypatch.context() as patch, pytest.raises(PhoneError):  # noqa: PT012
            patch.setattr(anonymous_volumes, "_copy", Mock(side_effect=PhoneError("off")))
            carry_over(lab, NAMES)
    assert carry_over(lab, NAMES)
    assert lab.copied == {str(slot): (name, "a") for slot, name in enumerate(NAMES, 1)}


def test_each_task_of_a_global_service_keeps_its_files_on_its_phone(lab):
    lab.phones = {"a": Phone("nodea"), "b": Phone("nodeb")}
    assert carry_over(lab, [FIRST], {"Global": {}})
    assert lab.copied == {"nodea": (FIRST, "a"), "nodeb": (FIRST, "b")}


@pytest.mark.parametrize("replicas", [1, 2])
def test_the_files_of_a_task_without_a_successor_are_set_aside(lab, replicas):
    lab.phones = {"a": Phone("2"), "b": Phone("3", "1")}
    carry_over(lab, NAMES[:replicas])
    names = [lab.copied[slot][0] for slot in "123"]
    assert (names[:replicas], len({*names})) == (NAMES[:replicas], 3)
    assert all(".moved-" in name for name in names[replicas:])


def test_tasks_whose_files_would_get_no_volume_do_not_restart(lab):
    lab.phones = {"a": Phone("2"), "b": Phone("1")}
    with pytest.raises(PhoneError, match="x_web has data in /data"):
        carry_over(lab, [], {"Replicated": {"Replicas": 2}})
    assert lab.phones["a"].tasks
