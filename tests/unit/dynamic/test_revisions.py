"""Which states may change a lab, through the roll call of each `up`."""

from __future__ import annotations

import copy
from typing import Any

import pytest
from pulumi.output import UNKNOWN

from components.dynamic import lab_lock
from components.dynamic.revisions import Stamp
from components.phones.roll_call import RollCallProvider
from components.project import ownership
from components.remote.ssh import Host, PhoneError
from components.run import shared
from components.state import state_edits

NAMES = ("m1", "m2", "m3")
NEWS = {
    "phones": {
        name: Host(name=name, host=name, port=22, user="u", key_file="k").to_inputs()
        for name in NAMES
    },
    "keepers": list(NAMES),
    "__preview": False,
}
State = dict[str, Any]


class Managers:
    """Keep stamps in memory."""

    def __init__(self) -> None:
        self.stamps: dict[str, Stamp] = {}
        self.on: tuple[str, ...] = NAMES
        self.asked: list[str] = []
        self.claims: list[tuple[str, str]] = []

    def claim(self, host, owner):
        if host.name not in self.on:
            raise PhoneError("it is off")
        self.claims.append((host.name, owner.lab))

    def hold(self, hosts: list[Host]) -> list[Stamp]:
        self.asked += [host.name for host in hosts]
        return [self.stamps[it.name] for it in hosts if it.name in {*self.on} & {*self.stamps}]

    def up(self, state: State, *, changes: bool = True) -> State:
        """The state after a run."""
        provider = RollCallProvider()
        inputs = provider.check(state, dict(NEWS)).inputs
        if not state:
            provider.create(inputs | {"password": ""})
        if changes:
            self.stamps |= dict.fromkeys(self.on, shared(lab_lock._RunStamp).stamp)
        return inputs


@pytest.fixture
def lab(monkeypatch: pytest.MonkeyPatch) -> Managers:
    made = Managers()
    monkeypatch.setattr(lab_lock, "acquire", made.hold)
    monkeypatch.setattr("components.phones.roll_call._check_phone", lambda *_: None)
    monkeypatch.setattr("components.phones.claiming.claim", made.claim)
    return made


def is_refused(lab: Managers, state: State) -> bool:
    with pytest.raises(PhoneError, match=r"changed this lab at .* UTC.*`make take-over`"):
        lab.up(state)
    return True


def test_one_admin_goes_on_after_any_number_of_runs_without_changes(lab: Managers) -> None:
    state = lab.up({})
    for _ in range(50):
        state = lab.up(state, changes=False)
    assert lab.up(state)["revision"]["lineage"] == state["revision"]["lineage"]


def test_a_state_is_old_after_a_takeover_and_the_new_one_is_not(lab: Managers) -> None:
    anna = lab.up(lab.up({}))
    ben = lab.up({})
    assert is_refused(lab, anna)
    lab.up(ben)


def test_a_copy_is_old_only_after_a_change(lab: Managers) -> None:
    state = lab.up({})
    kept = copy.deepcopy(state)
    state = lab.up(state, changes=False)
    kept = lab.up(kept, changes=False)
    lab.up(state)
    assert is_refused(lab, kept)


def test_managers_that_were_off_make_no_state_look_old(lab: Managers) -> None:
    lab.up({})
    state: State = {}
    for lab.on in (("m1", "m2"), ("m3",), ("m2",), ("m3", "m1"), NAMES):
        state = lab.up(state)
        state = lab.up(state, changes=False)


def test_a_computer_with_a_late_clock_still_makes_other_states_old(
    lab: Managers, monkeypatch: pytest.MonkeyPatch
) -> None:
    anna = lab.up(lab.up({}), changes=False)
    monkeypatch.setattr("time.time", lambda: 1000.0)
    lab.up(lab.up({}))
    assert is_refused(lab, anna)


def test_the_state_of_an_older_release_is_good_unless_somebody_took_over(lab: Managers) -> None:
    old = {"phones": NEWS["phones"]}
    lab.up(old, changes=False)
    lab.up({})
    assert is_refused(lab, old)


def test_a_restored_state_is_old_on_purpose(lab: Managers) -> None:
    backed_up = lab.up({})
    lab.up(backed_up)
    resources = [
        {"type": "pulumi-python:dynamic/cloudlet:RollCall", "inputs": backed_up},
        {"type": "pulumi-python:dynamic/cloudlet:SwarmEnd", "inputs": {"lineage": "old"}},
    ]
    restored = state_edits.as_restored({"deployment": {"resources": resources}})
    roll_call, end = restored["deployment"]["resources"]
    lab.up(lab.up(roll_call["inputs"], changes=False))
    assert end["inputs"] == {}


def test_a_preview_asks_no_phone_and_a_new_phone_is_not_asked(lab: Managers) -> None:
    state = lab.up({})
    lab.asked.clear()
    planned = RollCallProvider().check(state, NEWS | {"__preview": True}).inputs
    assert (planned["revision"], lab.asked) == (UNKNOWN, [])
    lab.up(state | {"phones": {"m1": state["phones"]["m1"]}})
    assert lab.asked == ["m1"]


def test_a_saved_plan_fits_only_its_state_and_the_same_managers(lab):
    def violations(planned_for, state, news=NEWS):
        planned = RollCallProvider().check(planned_for, news | {"__preview": True}).inputs
        actual = RollCallProvider().check(state, news).inputs
        return [
            it for it in {*planned, *actual} if planned.get(it) not in (UNKNOWN, actual.get(it))
        ]

    state = lab.up({})
    assert violations({}, {}) == violations(state, state) == []
    assert violations(state, state, NEWS | {"keepers": ["m1"]}) == ["planned managers"]
    assert violations(state, lab.up(state)) == ["planned state"]


@pytest.mark.parametrize("line", ["", "\0\0\0", "x a b c", "1 a b", f"{10**20} a b c"])
def test_a_damaged_stamp_counts_as_none(line: str) -> None:
    assert Stamp.parse(line) is None


def test_each_phone_learns_the_labs_new_name_once_even_if_it_was_off(lab):
    ownership.work_for("cloudlet", "prod", tuple)
    state = lab.up(lab.up({}))
    ownership.work_for("cloudlet", "school", tuple)
    for lab.on in (("m1", "m2"), NAMES, NAMES):
        state = lab.up(state)
    assert sorted(lab.claims) == [(name, "school") for name in NAMES]


def test_the_phones_of_an_older_release_get_an_owner_unless_the_state_is_old(lab):
    ownership.work_for("cloudlet", "prod", tuple)
    lab.up({"phones": NEWS["phones"]})
    assert is_refused(lab, {"phones": NEWS["phones"]})
    assert sorted(lab.claims) == [(name, "prod") for name in NAMES]
