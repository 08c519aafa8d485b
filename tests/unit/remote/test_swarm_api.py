"""Any manager will do, and a phone that is off costs its time-out once."""

from __future__ import annotations

from collections.abc import Generator, Mapping
from contextlib import contextmanager
from typing import Any

import pytest

from components.remote import swarm_api as managers
from components.remote.engine_api import EngineError
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.remote.swarm_api import any_manager

OURS, THEIRS = "ours", "theirs"


def host(name: str) -> Host:
    return Host(name=name, host=name, port=22, user="u", key_file="k")


HOSTS = [host("a"), host("b"), host("c")]
pytestmark = pytest.mark.usefixtures("clock")


class Phones:
    """What each phone is: ``off``, ``blank``, ``worker``, ``leaderless``, or its swarm."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch, **states: str) -> None:
        self.states = states
        self.dialled: list[str] = []
        monkeypatch.setattr(managers, "engine", self.engine)

    @contextmanager
    def engine(self, host: Host) -> Generator[Engine]:
        self.dialled.append(host.name)
        if self.states[host.name] == "off":
            raise UnreachableError(f"{host.name} does not answer")
        yield Engine(host.name, self.states)

    def found(self, **options: str) -> str:
        """The phone that was chosen; ``dialled`` has those that were asked for it."""
        self.dialled.clear()
        with any_manager(HOSTS, OURS, **options) as client:
            return client.phone


class Engine:
    def __init__(self, phone: str, states: Mapping[str, str]) -> None:
        self.phone = phone
        self._states = states

    def get(self, path: str) -> Any:
        state = self._states[self.phone]
        if path == "/swarm":
            if state == "no answer to orders":
                raise EngineError(self.phone, 503, "The swarm does not have a leader")
            return {}
        cluster = {"leaderless": "", "no answer to orders": OURS}.get(state, state)
        return {
            "Swarm": {
                "ControlAvailable": state not in ("worker", "blank"),
                "LocalNodeState": "inactive" if state == "blank" else "active",
                "Cluster": {"ID": cluster},
            }
        }


def test_the_first_phone_that_manages_the_swarm_is_chosen(monkeypatch: pytest.MonkeyPatch) -> None:
    phones = Phones(monkeypatch, a="worker", b=THEIRS, c=OURS)
    assert phones.found() == "c"


@pytest.mark.parametrize(
    ("states", "is_lost"),
    [("blank worker worker", True), ("blank off worker", False), ("worker worker worker", False)],
)
def test_take_over_is_named_only_if_the_swarm_may_have_no_manager_left(
    monkeypatch: pytest.MonkeyPatch, states: str, *, is_lost: bool
) -> None:
    phones = Phones(monkeypatch, **dict(zip("abc", states.split(), strict=True)))
    with pytest.raises(PhoneError, match="no manager of the swarm answers") as raised:
        phones.found()
    assert ("`make take-over` creates a new swarm" in str(raised.value)) == is_lost
    assert ("`make restore FILE=" in str(raised.value)) == is_lost


def test_the_manager_that_answered_last_is_asked_first(monkeypatch: pytest.MonkeyPatch) -> None:
    phones = Phones(monkeypatch, a="worker", b=THEIRS, c=OURS)
    phones.found()
    assert phones.found() == "c"
    assert phones.dialled == ["c"]


def test_a_silent_phone_is_left_out_for_a_while(monkeypatch: pytest.MonkeyPatch, clock) -> None:
    phones = Phones(monkeypatch, a="off", b="worker", c=OURS)
    phones.found()
    phones.states["c"], phones.states["b"] = "worker", OURS
    assert phones.found() == "b"
    assert "a" not in phones.dialled
    clock.now += managers.AVOID_SECONDS + 1
    phones.states["a"], phones.states["b"] = OURS, "worker"
    assert phones.found() == "a"


def test_a_silent_phone_is_asked_all_the_same_where_it_is_the_only_way(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    phones = Phones(monkeypatch, a="off", b="off", c="off")
    with pytest.raises(PhoneError, match="a does not answer; b does not answer; c does not"):
        phones.found()
    phones.states["b"] = OURS
    assert phones.found() == "b"


def test_a_manager_that_is_being_demoted_is_asked_last(monkeypatch: pytest.MonkeyPatch) -> None:
    phones = Phones(monkeypatch, a=OURS, b="off", c=OURS)
    assert phones.found() == "a"
    assert phones.found(ask_last="a") == "c"
    phones.states["c"] = "worker"
    assert phones.found(ask_last="a") == "a"


def test_managers_that_elect_a_leader_are_waited_for(
    monkeypatch: pytest.MonkeyPatch, clock
) -> None:
    phones = Phones(monkeypatch, a="leaderless", b="no answer to orders", c="worker")

    def elect() -> None:
        if clock.now > 5:
            phones.states["a"] = OURS

    clock.on_sleep = elect
    assert phones.found() == "a"


def test_a_lost_majority_is_named_with_the_two_ways_out(monkeypatch: pytest.MonkeyPatch) -> None:
    phones = Phones(monkeypatch, a="off", b="leaderless", c="off")
    with pytest.raises(PhoneError) as caught:
        phones.found()
    assert str(caught.value) == (
        "the swarm has lost the majority of its managers: a does not answer; b: has no leader; c "
        "does not answer. Start the managers that are off. If that is impossible, `make recover "
        "PHONE=…` lets one manager continue alone"
    )


def test_a_lost_majority_is_waited_for_once(monkeypatch: pytest.MonkeyPatch, clock) -> None:
    phones = Phones(monkeypatch, a="off", b="leaderless", c="off")
    with pytest.raises(PhoneError):
        phones.found()
    waited = clock.now
    with pytest.raises(PhoneError):
        phones.found()
    assert clock.now == waited
    phones.states["b"] = OURS
    assert phones.found() == "b"
