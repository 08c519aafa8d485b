"""Recovery is for a lost majority only, for a manager only, and after a yes only."""

from __future__ import annotations

from collections.abc import Generator, Sequence
from contextlib import contextmanager
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from cloudlet.operations import prompts
from cloudlet.operations.errors import OperationError
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.swarm import recover
from components.members.known_managers import KnownManagersProvider
from components.phones.survey import LocalNode
from components.remote.ssh import Host, PhoneError
from tests.support.operations_samples import lab, manager, seen, state_of

LOST = PhoneError("phone-1: Docker says: The swarm does not have a leader.")


class Swarm:
    """``state`` is what phone-1's Docker believes, ``nodes`` its list or why there is none."""

    def __init__(self, nodes: Sequence[SwarmNode] | PhoneError = LOST, **state: Any) -> None:
        self.nodes = nodes
        self.state = {"LocalNodeState": "active", "ControlAvailable": True, **state}
        self.taken_over: list[str] = []
        self.told: list[str] = []
        self.known_as_workers: list[str] = []

    @contextmanager
    def engine(self, _host: Host) -> Generator[None]:
        yield

    def listed_by(self, _host: Host) -> Sequence[SwarmNode]:
        if isinstance(self.nodes, PhoneError):
            raise self.nodes
        return self.nodes

    def state_now(self, state: dict[str, Any]) -> None:
        self.known_as_workers = [
            each["inputs"]["phone"]["name"]
            for each in state["deployment"]["resources"]
            if each.get("outputs", {}).get("role") == "worker"
        ]

    def recover(self, folder: Path, monkeypatch: pytest.MonkeyPatch, *, yes: bool = True) -> None:
        monkeypatch.setattr(recover, "engine", self.engine)
        monkeypatch.setattr(recover, "swarm_state", lambda _: self.state)
        monkeypatch.setattr(recover, "list_nodes_from", self.listed_by)
        monkeypatch.setattr(
            recover.sole_manager,
            "force_new_cluster",
            lambda _, host: self.taken_over.append(host.name),
        )
        monkeypatch.setattr(recover.homes, "find_deployed_homes", Mock())
        monkeypatch.setattr(recover, "carry_over", Mock())
        exported = {"deployment": {"resources": state_of("phone-1", "phone-2")}}
        monkeypatch.setattr(PulumiStack, "read_state", lambda _: exported)
        monkeypatch.setattr(PulumiStack, "replace_state", lambda _, state: self.state_now(state))
        made = lab(folder, {"phone-1": "manager", "phone-2": "manager"}, swarm_id="ours")
        recover.recover(made, "phone-1", self.told.append, yes=yes)


def test_one_manager_goes_on_alone_after_a_yes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    swarm = Swarm()
    swarm.recover(tmp_path, monkeypatch)
    assert swarm.taken_over == ["phone-1"]
    assert swarm.known_as_workers == ["phone-2"]
    assert "The other managers (phone-2) will come back as workers" in capsys.readouterr().out
    assert "`make up STACK=lab`" in swarm.told[0]


def test_a_leader_that_has_just_lost_the_others_is_recovered_too(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    away = [manager(name, reachable=False) for name in ("phone-2", "phone-3")]
    swarm = Swarm([manager("phone-1"), *away])
    swarm.recover(tmp_path, monkeypatch)
    assert swarm.taken_over == ["phone-1"]


def test_a_manager_that_is_cut_off_from_a_living_majority_is_not_recovered(tmp_path, monkeypatch):
    class CutOff(Swarm):
        def listed_by(self, host):
            if host.name == "phone-1":
                raise LOST
            return [manager("phone-1", reachable=False), manager("phone-2"), manager("phone-3")]

    swarm = CutOff()
    with pytest.raises(OperationError, match="the swarm has quorum"):
        swarm.recover(tmp_path, monkeypatch)
    assert swarm.taken_over == []


def test_without_a_yes_nothing_is_done(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    swarm = Swarm()
    monkeypatch.setattr(prompts.sys.stdin, "isatty", lambda: False, raising=False)
    with pytest.raises(OperationError, match="YES=1"):
        swarm.recover(tmp_path, monkeypatch, yes=False)
    assert swarm.taken_over == []


REFUSED: list[tuple[Swarm, str]] = [
    (
        Swarm([manager("phone-1"), manager("phone-2", reachable=False), manager("phone-3")]),
        "nothing to recover: the swarm has quorum, as 2 of 3 managers answer and 2 are enough",
    ),
    (
        Swarm(ControlAvailable=False),
        "phone-1 is not a manager (its swarm state is active); choose a manager, because only "
        "managers have the swarm's data",
    ),
    (
        Swarm(Cluster={"ID": "theirs"}),
        "phone-1 manages a different swarm (theirs), not this lab's",
    ),
]


@pytest.mark.parametrize(("swarm", "message"), REFUSED)
def test_what_would_do_harm_is_refused(
    swarm: Swarm, message: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with pytest.raises(OperationError) as caught:
        swarm.recover(tmp_path, monkeypatch)
    assert str(caught.value) == message
    assert swarm.taken_over == []


def test_a_manager_with_a_new_address_is_not_recovered(tmp_path, monkeypatch):
    own = LocalNode(state="active", node_id="id", address="10.9.9.9")
    monkeypatch.setattr(
        recover, "survey", lambda _: seen("x", swarm=own, addresses=("192.168.8.11",))
    )
    swarm = Swarm(NodeAddr="10.9.9.9")
    with pytest.raises(OperationError, match="a recovery would keep that address"):
        swarm.recover(tmp_path, monkeypatch)
    assert swarm.taken_over == []


@pytest.mark.parametrize(("survivor", "is_renewed"), [("a", False), ("c", True)])
def test_the_next_up_knows_a_survivor_that_joined_last(survivor, is_renewed):
    hosts = [{"name": it, "user": "u", "host": it, "port": 22, "address": it} for it in "abc"]
    stored = {
        "type": "pulumi-python:dynamic/cloudlet:KnownManagers",
        "outputs": {"hosts": hosts[:2]},
    }
    state = recover.state_edits.with_known_manager(
        {"deployment": {"resources": [stored]}}, survivor
    )
    olds, news = (
        state["deployment"]["resources"][0]["outputs"],
        {"hosts": hosts, "managers": [*"abc"]},
    )
    provider = KnownManagersProvider()
    assert provider.diff("", olds, news).changes is is_renewed
    assert provider.update("", olds, news).outs == news
