"""The reboot drill: only a phone that went down and that the managers hear again is back."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.nodes import SwarmNode
from cloudlet.operations.phones import reboot
from components.remote.ssh import Host, PhoneError, UnreachableError
from tests.support.operations_samples import lab, manager, node

ACTIVE = {"LocalNodeState": "active", "NodeID": "id-phone-2"}


@dataclass(kw_only=True)
class Moment:
    """The lab as one look at it finds it; ``boot`` None is a phone that does not answer."""

    boot: str | None = "first"
    state: dict[str, Any] = field(default_factory=lambda: ACTIVE)
    nodes: Sequence[SwarmNode] = (manager("phone-1"), node("phone-2"))


class Story:
    """Looks at the lab get one moment after the other; the last one stays."""

    def __init__(self, *moments: Moment) -> None:
        self.moments = list(moments)
        self.scripts: list[str] = []
        self.asked: list[list[str]] = []

    @contextmanager
    def connect(self, host: Host) -> Generator[Host]:
        if "reboot.sh" in self.scripts and len(self.moments) > 1:
            self.moments.pop(0)
        if self.moments[0].boot is None:
            raise UnreachableError(f"{host.name} does not answer: connection refused")
        yield host

    def run_script(self, _session: Host, name: str, **_options: Any) -> str:
        self.scripts.append(name)
        return self.moments[0].boot or ""

    def listed(self, managers: Sequence[Host]) -> list[SwarmNode]:
        self.asked.append([host.name for host in managers])
        return list(self.moments[0].nodes)

    def drill(self, phone: str = "phone-2") -> tuple[float, list[str]]:
        told: list[str] = []
        return reboot.drill(self.lab, phone, told.append), told

    lab: DeployedLab


Echo = Callable[..., Story]
pytestmark = pytest.mark.usefixtures("clock")


@pytest.fixture
def story(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> Echo:
    def echo(*moments: Moment) -> Story:
        made = Story(*moments)
        made.lab = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
        monkeypatch.setattr(reboot, "connect", made.connect)
        monkeypatch.setattr(reboot, "run_script", made.run_script)
        monkeypatch.setattr(reboot, "list_nodes", made.listed)
        monkeypatch.setattr(reboot, "Engine", lambda *_: None)
        monkeypatch.setattr(reboot, "swarm_state", lambda _: made.moments[0].state)
        return made

    return echo


BACK = Moment(boot="second", nodes=(manager("phone-1"), node("phone-2", index=9)))


def test_a_phone_is_back_when_the_managers_hear_it_again_after_its_boot(story: Echo) -> None:
    told = story(
        Moment(),
        Moment(boot=None),
        Moment(boot="second", state={"LocalNodeState": "pending", "NodeID": "", "Error": "no CA"}),
        Moment(boot="second"),
        Moment(boot="second", nodes=(manager("phone-1"), node("phone-2", index=8, state="down"))),
        BACK,
    ).drill()[1]
    assert [line.split("s  ")[-1] for line in told] == [
        "phone-2: rebooting",
        "phone-2 does not answer at 192.168.8.12:22",
        "its swarm state is pending: no CA",
        "the managers have not heard from it yet",
        "the managers list it as down",
    ]


@pytest.mark.parametrize("state", ["ready", "down"])
def test_a_reboot_ends_when_a_new_leader_knows_the_other_phones(story: Echo, monkeypatch, state):
    made = story(Moment(), BACK)
    states = ["unknown", "unknown", state]
    failed_join = node("", state="unknown", joined=False)

    def listed(managers):
        if "reboot.sh" not in made.scripts:
            return made.listed(managers)
        return [*BACK.nodes, failed_join, node("phone-3", state=states.pop(0))]

    monkeypatch.setattr(reboot, "list_nodes", listed)
    made.drill()
    assert not states


def test_an_entry_that_still_says_ready_proves_nothing(story: Echo) -> None:
    with pytest.raises(OperationError) as caught:
        story(Moment(), Moment(boot="second")).drill()
    assert str(caught.value) == (
        "phone-2 is not back in the swarm 180 s after its reboot: the managers have not heard "
        "from it yet. `make status` shows when it is back"
    )


def test_a_phone_that_never_went_down_is_not_back(story: Echo) -> None:
    with pytest.raises(OperationError, match="phone-2 has not gone down yet"):
        story(Moment()).drill()


def test_a_phone_that_stays_off_is_reported_as_such(story: Echo) -> None:
    with pytest.raises(OperationError, match=r"does not answer at 192\.168\.8\.12:22"):
        story(Moment(), Moment(boot=None)).drill()


def test_a_manager_is_back_only_when_the_others_reach_it(story: Echo) -> None:
    away = manager("phone-2", index=8, reachable=False)
    before = Moment(nodes=(manager("phone-1"), manager("phone-2")))
    told = story(
        before,
        Moment(boot="second", nodes=(manager("phone-1"), away)),
        Moment(boot="second", nodes=(manager("phone-1"), manager("phone-2", index=9))),
    ).drill()[1]
    assert told[0] == (
        "Meanwhile nothing in the swarm can change, because 2 of 2 managers must answer. Running "
        "services continue"
    )
    assert told[-1].endswith("the other managers do not reach it yet")


def test_a_phone_whose_docker_hangs_is_rebooted(story: Echo, monkeypatch) -> None:
    hung = story(Moment(), BACK)

    def state(_engine):
        if "reboot.sh" not in hung.scripts:
            raise PhoneError("phone-2: Docker does not answer")
        return ACTIVE

    monkeypatch.setattr(reboot, "swarm_state", state)
    assert hung.drill()[1] == ["phone-2: rebooting"]


def test_a_phone_that_is_no_member_is_not_rebooted(story: Echo) -> None:
    alone = story(Moment(nodes=(manager("phone-1"),)))
    with pytest.raises(OperationError, match="phone-2 is not in the swarm"):
        alone.drill()
    assert "reboot.sh" not in alone.scripts


def test_the_phone_itself_is_asked_for_the_list_only_where_nobody_else_has_it(story: Echo) -> None:
    told = story(Moment(), BACK)
    told.drill()
    assert {*map(tuple, told.asked)} == {("phone-1",)}
    only = Moment(state={**ACTIVE, "NodeID": "id-phone-1"}, nodes=(manager("phone-1"),))
    back = Moment(boot="second", state=only.state, nodes=(manager("phone-1", index=9),))
    alone = story(only, back)
    alone.drill("phone-1")
    assert {*map(tuple, alone.asked)} == {("phone-1",)}
