"""What an owner's campaign draws."""

import pytest

from load_test.owner.actions import Actions
from load_test.owner.rounds import ACTIONS, FAULTS, OTHER, draw

ROUNDS = [draw(seed, number) for seed in range(-2, 20) for number in range(1, 13)]


def test_a_round_has_the_same_steps_in_every_run():
    assert ", ".join(map(str, draw(1, 2))) == (
        "power home (waits, stays), down, up, end home, failover, status, update safe"
    )
    assert draw(1, 2) not in (draw(2, 2), draw(1, 3), draw(1, 7))


@pytest.mark.parametrize("first", range(12))
def test_five_rounds_of_three_seeds_in_a_row_have_every_action(first):
    seeds = range(first, first + 3)
    kinds = {step.kind for seed in seeds for number in range(1, 6) for step in draw(seed, number)}
    assert kinds >= ACTIONS


def test_the_owner_can_carry_out_every_action():
    assert [it for it in ACTIONS if not hasattr(Actions, it.replace("-", "_"))] == []


def test_each_fault_ends_after_its_start_and_most_aim_at_a_home_or_the_standby():
    aims = []
    for steps in ROUNDS:
        starts = {it.aim: place for place, it in enumerate(steps) if it.kind in FAULTS}
        ends = {it.aim: place for place, it in enumerate(steps) if it.kind == "end"}
        assert len(starts) in (1, 2)
        assert starts.keys() == ends.keys()
        assert all(starts[aim] + 1 < ends[aim] for aim in starts)
        aims += starts
    assert 0 < aims.count(OTHER) < len(aims) / 5


def test_a_phone_can_be_off_during_down_and_back_before_up():
    kinds = [" ".join(it.kind for it in steps) for steps in ROUNDS]
    assert any("power down end up" in it for it in kinds)
