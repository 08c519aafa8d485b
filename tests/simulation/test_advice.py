"""Follows the advice about the data of a stack with failover, and counts its writes."""

import pytest

from cloudlet.operations.volumes import standbys
from components.volumes import standby
from tests.advised import advised, arguments
from tests.simulation import search
from tests.simulation.disk import STACK, VOLUME
from tests.simulation.lab import Lab
from tests.simulation.owner import Owner

pytestmark = pytest.mark.integration


@pytest.fixture
def owner():
    with search.wired() as wiring:
        made = Owner(Lab("abc", seed=0))
        wiring.computer = made.computer
        assert made.run(made.up) == ""
        made.lab.loop.run(60)
        made.saved = served(made)
        assert made.saved
        # Now the standby has those writes.
        made.lab.loop.run(120)
        yield made
        made.lab.close()


def served(owner):
    phone = owner.lab.swarm.serving()
    return (
        phone.store.subvolumes["live"].files if owner.has_failover else phone.volumes.plain
    ).writes


def follow(owner, text, sentence):
    (line,) = advised(text, sentence)
    command, _, _, *words = arguments(line)
    known = {("failover", STACK): owner.failover, ("up",): owner.up}
    assert owner.run(known[command, *words]) == ""


def lost_writes(owner):
    owner.lab.loop.run(30)
    return (owner.saved & ~served(owner)).bit_count()


def status(owner):
    return "\n".join(it.message for it in standbys.problems(standby.ask(owner.hosts, [STACK])))


@pytest.mark.parametrize("command", ["status", "move"])
def test_the_standby_of_a_dead_primary_takes_over(owner, command):
    record = owner.lab.swarm.record
    owner.lab.phones[record.home].cut_power()
    owner.lab.loop.run(30)
    if command == "status":
        follow(owner, status(owner), "switch the phone on, or run ``")
    else:
        follow(owner, owner.run(owner.move, record.standby), "`` lets a standby take over")
    assert (lost_writes(owner), owner.lab.swarm.serving().name) == (0, record.standby)


def test_a_choice_of_the_standbys_data_is_a_failover(owner):
    target = owner.lab.swarm.record.standby
    follow(owner, owner.run(owner.move, target, VOLUME, False), "has data to use; run ``")
    assert (lost_writes(owner), owner.lab.swarm.serving().name) == (0, target)


def test_failover_is_removed_and_switched_on_again(owner):
    refusal = owner.run(owner.move, owner.lab.swarm.record.standby, VOLUME, False)
    owner.has_failover = False
    follow(owner, refusal, "remove failover from the stack, and run ``")
    assert lost_writes(owner) == 0
    owner.has_failover = True
    follow(owner, owner.run(owner.failover), "`` switches failover on")
    assert lost_writes(owner) == 0
