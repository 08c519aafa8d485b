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


def node(name):
    return {
        "ID": name,
        "Spec": {"name": name, "Labels": {"cloudlet.phone": name}},
        "Status": {"State": "ready"},
        "Description": {"Hostname": name, "Resources": {"MemoryBytes": 1000}},
    }


@pytest.fixture
def lab(monkeypatch):
    made = SimpleNamespace(phones={}, labels={}, copied={}, homes={}, drained=False)
    made.running, made.crashed, made.has_files, made.reserved = spec_of([]), "", True, 0

    def nodes(_manager):
        return {name: node(name) for name in HOSTS}

    def unnamed(host, *_):
        tasks = made.phones[host.name].tasks if made.has_files else ()
        return "\n".join(f"unnamed x_web image {task} /data" for task in tasks)

    def drain(*_):
        made.drained = True
        for phone in made.phones.values():
            phone.tasks = []

    def copy(_source, data, target, _echo):
        made.copied[data.volume] = target.volume, target.host.name

    for name, imitation in {
        "engine": lambda host: nullcontext(made.phones[host.name]),
        "inspect_service": lambda *_: {"Spec": made.running | {"Labels": made.labels}},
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


def spec_of(volumes, mode=None, memory=0):
    """A spec with these volumes at /data. Without a ``mode``, they pin the service."""
    mounts = slots.folded(Mount(type="volume", source=name, target="/data") for name in volumes)
    sent = [{"Type": "volume", "Source": mount.source, "Target": "/data"} for mount in mounts]
    return {
        "Name": "x_web",
        "Labels": {"com.docker.stack.namespace": "x"},
        "Mode": mode or {"Replicated": {"Replicas": len(volumes)}},
        "TaskTemplate": {
            "ContainerSpec": {"Mounts": sent},
            "Placement": {"Constraints": [] if mode else [*map(home_constraint, volumes)]},
            "Resources": {"Reservations": {"MemoryBytes": memory}},
        },
    }


def carry_over(lab, volumes, mode=None, memory=0):
    """Sends the :func:`spec_of` these volumes. The phone a has those that pin the service."""

    def get(path, filters=None):
        if path == "/nodes":
            return [*map(node, HOSTS)]
        own = [
            {
                "ID": f"{phone}{task}",
                "NodeID": phone,
                "Slot": int(task) if task.isdigit() else 0,
                "Status": {"State": "ready" if task == lab.crashed else "running"},
                "Spec": spec["TaskTemplate"],
            }
            for phone, docker in lab.phones.items()
            for task in docker.tasks
        ]
        if "node" not in filters:
            return own
        other = {"ID": "other", "Spec": spec_of([], memory=lab.reserved)["TaskTemplate"]}
        return [*own, other | {"Status": {"State": "running"}}]

    lab.homes = {} if mode else {name: ["a"] for name in volumes}
    spec = spec_of(volumes, mode, memory)
    return anonymous_volumes.carry_over(Mock(get=get), HOSTS, spec, print)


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


@pytest.mark.parametrize("is_interrupted", [False, True])
def test_a_replica_with_a_high_number_keeps_its_files_under_a_free_one(
    lab, monkeypatch, is_interrupted
):
    lab.phones = {"a": Phone("1"), "b": Phone("3")}
    if is_interrupted:
        with monkeypatch.context() as patch, pytest.raises(PhoneError):  # noqa: PT012
            patch.setattr(anonymous_volumes, "_copy", Mock(side_effect=PhoneError("off")))
            carry_over(lab, NAMES[:2])
    assert carry_over(lab, NAMES[:2])
    assert lab.copied == {"1": (FIRST, "a"), "3": (NAMES[1], "a")}


@pytest.mark.parametrize(
    ("before", "on_a", "on_b", "crashed", "replicas", "restarts"),
    [
        (0, "1", "3", "", 2, True),
        (0, "1", "2", "", 2, False),
        # Swarm may remove any replica of the fullest phone, and removes one that is down first.
        (0, "12", "3", "", 2, True),
        (3, "123", "", "2", 2, True),
        (2, "12", "", "1", 1, True),
        (3, "123", "", "", 2, False),
        (2, "12", "", "", 1, False),
        # The new replica 1 would start on the volume that replica 2 still writes.
        (1, "2", "", "", 2, True),
        (1, "1", "", "", 2, False),
    ],
)
def test_replicas_restart_together_only_if_one_would_get_the_wrong_volume(
    lab, before, on_a, on_b, crashed, replicas, restarts
):
    lab.phones = {"a": Phone(*on_a), "b": Phone(*on_b)}
    lab.running, lab.crashed, lab.has_files = spec_of(NAMES[:before]), crashed, False
    # The second call stands for the run after an interrupted one.
    assert [carry_over(lab, NAMES[:replicas]) for _ in range(2)] == [restarts] * 2
    assert lab.drained == restarts


@pytest.mark.parametrize("has_files", [False, True])
@pytest.mark.parametrize(("memory", "reserved"), [(400, 0), (300, 200)])
def test_replicas_that_one_phone_cannot_hold_keep_running(lab, has_files, memory, reserved):
    lab.phones = {"a": Phone("1", "2"), "b": Phone("3")}
    lab.has_files, lab.reserved = has_files, reserved
    with pytest.raises(PhoneError, match="a cannot reserve"):
        carry_over(lab, NAMES, memory=memory)
    assert (lab.drained, lab.labels) == (False, {})
    assert carry_over(lab, NAMES, memory=250) == has_files
