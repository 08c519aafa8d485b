"""A network, secret or config that one stack makes and others use: who keeps it, and until when."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any
from unittest.mock import Mock

import pytest

from components.remote.engine_api import EngineError
from components.remote.ssh import PhoneError
from components.stacks import external, shared_object
from components.stacks.compatibility import CompatibilityProvider
from components.unrecorded import sweep

NAMESPACE = "com.docker.stack.namespace"
ACCESS = {"managers": [{"name": "pixel"}], "swarm_id": "s"}


class Swarm:
    """Objects by kind; ``users`` are the ids of those that a service uses."""

    phone = "pixel"

    def __init__(self, *, stacks: tuple[str, ...], users: tuple[str, ...] = ()) -> None:
        self.stacks = stacks
        self.users = users
        self.secrets: dict[str, str] = {"s1": "edge_key-00000001"}
        self.networks: dict[str, str] = {"n1": "proxy"}
        self.labels: dict[str, dict[str, str]] = {}

    def get(self, path: str, **query: Any) -> Any:
        kind = path.strip("/")
        if kind.startswith("networks/") and kind.rpartition("/")[2] in self.networks:
            return {"Labels": self.labels.get(kind.rpartition("/")[2])}
        if kind.startswith("networks/"):
            assert query == {"scope": "swarm"}
            return {"Id": f"swarms-{kind.rpartition('/')[2]}"}
        if kind == "services":
            return [each for each in self.stacks if query["filters"]["label"][0].endswith(each)]
        found = getattr(self, kind)
        if kind == "networks":
            return [{"Id": key, "Name": name, "Scope": "swarm"} for key, name in found.items()]
        return [{"ID": key, "Spec": {"Name": name}} for key, name in found.items()]

    def post(self, path: str, body: dict[str, Any]) -> dict[str, str]:
        assert path == "/networks/create"
        key = f"n{len(self.networks) + 1}"
        self.networks[key], self.labels[key] = body["Name"], body["Labels"]
        return {"Id": key}

    def delete(self, path: str) -> None:
        _, kind, key = path.split("/")
        if key in self.users:
            raise EngineError("pixel", 400, f"rpc error: {key} is in use by service app_web")
        del getattr(self, kind)[key]


@pytest.fixture
def swarm(monkeypatch: pytest.MonkeyPatch) -> Swarm:
    made = Swarm(stacks=("edge",))

    @contextmanager
    def manager_of(_props: Any) -> Iterator[Swarm]:
        yield made

    for module in (external, shared_object):
        monkeypatch.setattr(module, "manager_of", manager_of)
    return made


NETWORK = {"kind": "networks", "object": "proxy", "maker": "edge", "docker_id": "n1", **ACCESS}
SECRET = {"kind": "secrets", "object": "edge_key", "maker": "edge", "docker_id": "s1", **ACCESS}


def test_a_network_outlives_its_stack_for_as_long_as_another_uses_it(swarm: Swarm) -> None:
    swarm.stacks, swarm.users = (), ("n1",)
    shared_object.SharedObjectProvider().delete("n1", NETWORK)
    assert swarm.networks
    swarm.users = ()
    external.ExternalProvider().delete("proxy", NETWORK)
    assert not swarm.networks


def test_a_stack_that_goes_leaves_the_object_to_the_stack_that_makes_it(swarm: Swarm) -> None:
    external.ExternalProvider().delete("edge_key-00000001", SECRET)
    assert swarm.secrets


def test_a_secret_goes_with_its_stack_although_a_hand_made_service_has_the_stacks_label(swarm):
    shared_object.SharedObjectProvider().delete("s1", SECRET)
    assert not swarm.secrets


def test_a_secret_that_a_killed_run_has_deleted_is_no_failure(swarm, capsys):
    swarm.delete = Mock(side_effect=EngineError("pixel", 404, "secret s1 not found"))
    shared_object.SharedObjectProvider().delete("s1", SECRET)
    assert capsys.readouterr().out == ""


def test_a_secret_goes_with_its_last_user_if_pulumi_deletes_that_one_later(swarm):
    swarm.users = ("s1",)
    shared_object.SharedObjectProvider().delete("s1", SECRET)
    swarm.users = ()
    sweep.remove_postponed(swarm, "edge_web", print)
    assert not swarm.secrets


def test_a_secret_that_is_still_in_use_is_named(swarm, capsys):
    swarm.users = ("s1",)
    shared_object.SharedObjectProvider().delete("s1", SECRET)
    assert "The secret edge_key stays" in capsys.readouterr().out


def test_a_secret_that_has_new_content_goes_when_its_users_have_the_new_one(swarm: Swarm) -> None:
    swarm.secrets["s2"] = "edge_key-00000002"
    shared_object.SharedObjectProvider().delete("s1", SECRET)
    assert swarm.secrets == {"s2": "edge_key-00000002"}


def test_what_somebody_made_by_hand_is_never_removed(swarm: Swarm) -> None:
    swarm.stacks = ()
    external.ExternalProvider().delete("proxy", {**NETWORK, "maker": ""})
    external.ExternalProvider().delete("proxy", {"kind": "networks", "object": "proxy", **ACCESS})
    assert swarm.networks


def given(**more: Any) -> dict[str, Any]:
    key = "stacks.app: networks.proxy"
    return {"kind": "networks", "object": "proxy", "key": key, "lab": "home", **ACCESS, **more}


MADE = {"maker": "edge", "made": "n1", "made_name": "proxy"}


def test_what_another_stack_makes_is_not_looked_up(swarm: Swarm) -> None:
    swarm.networks = {}
    made = external.ExternalProvider().create(given(**MADE))
    assert made.outs is not None
    assert (made.id, made.outs["docker_id"]) == ("proxy", "n1")


def test_that_the_stack_which_makes_it_leaves_the_lab_changes_nothing_for_its_users() -> None:
    olds = given(**MADE, docker_id="n1")
    gone = given(maker="", made="", made_name="")
    assert not external.ExternalProvider().diff("proxy", olds, gone).changes
    assert not external.ExternalProvider().diff("proxy", olds, olds).changes


def test_what_is_made_anew_is_taken_up_by_its_users() -> None:
    olds = given(**MADE, docker_id="n1")
    diff = external.ExternalProvider().diff("proxy", olds, olds | {"made": "n2"})
    assert (diff.changes, diff.replaces) == (True, [])
    renamed = olds | {"made": "n2", "made_name": "proxy-2"}
    assert external.ExternalProvider().diff("proxy", olds, renamed).replaces


@pytest.mark.parametrize("name", ["host", "bridge"])
def test_dockers_own_networks_are_those_that_swarm_has_for_them(swarm: Swarm, name: str) -> None:
    found = external.ExternalProvider().create(given(object=name)).outs
    assert found is not None
    assert found["docker_id"] == f"swarms-{name}"


def told(capsys: pytest.CaptureFixture[str], **inputs: Any) -> str:
    external.ExternalProvider().check(inputs.pop("olds", {}), given(**inputs))
    return capsys.readouterr().out


def test_a_preview_names_what_must_be_there_with_a_command_for_this_machine(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert told(capsys, kind="secrets", object="key", __preview=True) == (
        "stacks.app: networks.proxy: no stack of this lab creates the secret key; it must exist in "
        "the swarm. To create it, run make shell PHONE=pixel STACK=home CMD='docker secret create "
        "key -' < FILE\n"
    )
    before_the_swarm = told(capsys, kind="configs", object="page", managers=[], __preview=True)
    assert "To create it, after `make up` has created the swarm, run make shell" in before_the_swarm


def test_a_preview_once_reports_a_network_that_up_will_make(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert told(capsys, object="front", __preview=True) == (
        "stacks.app: networks.proxy: no stack of this lab creates the network front; if the swarm "
        "has none, `make up` creates it. To create it yourself, run make shell PHONE=pixel "
        "STACK=home CMD='docker network create -d overlay --attachable front'\n"
    )
    assert told(capsys, object="front", key="stacks.blog: networks.x", __preview=True) == ""


MAKES_PROXY = "make shell PHONE=pixel STACK=home CMD='docker network create -d overlay --attachable"


def test_a_network_that_another_stack_makes_under_a_similar_name_is_asked_about_and_not_made(
    swarm: Swarm, capsys: pytest.CaptureFixture[str]
) -> None:
    assert told(capsys, object="prox", meant="edge_prox", __preview=True) == (
        "stacks.app: networks.proxy: no stack of this lab creates the network prox; did you mean "
        "edge_prox? Then write `name: edge_prox` there; otherwise it must exist in the swarm. "
        f"To create it, run {MAKES_PROXY} prox'\n"
    )
    with pytest.raises(PhoneError, match="did you mean edge_prox") as caught:
        external.ExternalProvider().create(given(object="prox", meant="edge_prox"))
    assert str(caught.value).endswith(f"correct the name, or create it: {MAKES_PROXY} prox'")
    assert set(swarm.networks.values()) == {"proxy"}


def test_a_network_that_somebody_made_under_a_similar_name_is_asked_about(swarm: Swarm) -> None:
    with pytest.raises(PhoneError, match="did you mean proxy"):
        external.ExternalProvider().create(given(object="prxoy"))
    assert set(swarm.networks.values()) == {"proxy"}


def test_a_network_that_nobody_makes_is_made_and_goes_with_its_last_user(
    swarm: Swarm, capsys: pytest.CaptureFixture[str]
) -> None:
    made = external.ExternalProvider().create(given(object="front")).outs
    assert made is not None
    assert swarm.networks[made["docker_id"]] == "front"
    assert (
        capsys.readouterr().out == "Created the network front, which no stack of this lab creates\n"
    )
    swarm.users = (made["docker_id"],)
    external.ExternalProvider().delete("front", made)
    assert "front" in swarm.networks.values()
    swarm.users = ()
    external.ExternalProvider().delete("front", made)
    assert set(swarm.networks.values()) == {"proxy"}


@pytest.mark.parametrize(
    "inputs",
    [
        {"object": "a", "__preview": False},
        {"object": "b", "__preview": True, "olds": {"object": "b"}},
        {"object": "c", "__preview": True, **MADE},
        {"object": "host", "__preview": True},
    ],
)
def test_nothing_is_said_of_what_is_there_or_will_be(
    capsys: pytest.CaptureFixture[str], inputs: dict[str, Any]
) -> None:
    assert told(capsys, **inputs) == ""


@pytest.mark.parametrize(
    ("defined", "stays"),
    [
        ({"edge": ["secrets/edge_key"]}, True),
        ({"edge": []}, False),
        ({"edge": [], "new": ["secrets/edge_key"]}, True),
    ],
)
def test_a_shared_secret_goes_when_no_stack_defines_it_any_more(swarm, defined, stays):
    for stack, contents in defined.items():
        inputs = {"stack": stack, "contents": contents, "services": {}, "nodes": []}
        CompatibilityProvider().check({}, inputs)
    external.ExternalProvider().delete("edge_key-00000001", SECRET)
    assert bool(swarm.secrets) is stays


def test_a_shared_network_goes_although_its_stack_still_runs(swarm):
    shared_object.SharedObjectProvider().delete("n1", NETWORK)
    assert not swarm.networks


@pytest.mark.parametrize("status", [404, 500])
def test_a_network_that_another_user_has_just_removed_gets_no_message(swarm, capsys, status):
    def delete(_path):
        raise EngineError("pixel", status, "rpc error: code = Unknown desc = network n1 not found")

    swarm.stacks, swarm.delete = (), delete
    shared_object.SharedObjectProvider().delete("n1", NETWORK)
    assert capsys.readouterr().out == ""


def test_a_shared_secret_goes_when_its_successor_has_a_fixed_name(swarm):
    swarm.secrets["s2"] = "edge_key"
    shared_object.SharedObjectProvider().delete("s1", SECRET)
    assert [*swarm.secrets] == ["s2"]
