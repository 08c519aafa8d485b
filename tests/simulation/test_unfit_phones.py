"""A phone that cannot run the services stays neither the primary nor the standby."""

import pytest

from components.storage.failover.program.record import NOBODY
from tests.simulation import faults
from tests.simulation.steps import homes, strike, until


@pytest.mark.parametrize("fault", [faults.pause, faults.drain, faults.dead_docker])
def test_a_standby_that_can_start_no_task_is_replaced(protected, fault):
    for lab, home, standby in protected:
        strike(lab, fault, standby)
        lab.loop.run(300)
        assert lab.swarm.record.standby not in (NOBODY, standby.name)
        assert homes(lab) == {home.name}


def test_a_blank_phone_that_replaces_the_standby_can_take_over_after_one_up(protected):
    for lab, home, standby in protected:
        owner = lab.owner
        assert owner.run(owner.replace, standby.name) == ""
        assert owner.run(owner.up) == ""
        lab.loop.run(300)
        assert lab.swarm.record[1:3] == (home.name, standby.name)
        assert owner.run(owner.failover) == ""
        assert lab.swarm.serving() is lab.phones[standby.name]


def test_a_primary_that_has_left_the_swarm_hands_over_with_all_writes(protected):
    for lab, home, standby in protected:
        written = home.store.live.files.writes
        strike(lab, faults.swarm_leave, home)
        assert until(lab, lab.swarm.serving, 290)
        assert lab.swarm.serving() is standby
        assert written
        assert not written & ~standby.store.live.files.writes


def test_a_primary_that_is_cut_off_stops_before_its_standby_starts(protected):
    """The rule of one writer fails the test if the former primary still answers."""
    for lab, home, standby in protected:
        strike(lab, faults.wifi_drop, home)
        lab.loop.run(300)
        assert lab.swarm.serving() is standby
        assert not home.container
