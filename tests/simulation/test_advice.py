"""Follows the advice about the data of a stack with failover, and counts its writes."""

import pytest

from cloudlet.operations.volumes import delete, standbys
from components.failover.interfaces import FailoverError
from components.volumes import standby
from tests.advised import advised, arguments
from tests.simulation import search
from tests.simulation.careless_owner import CarelessOwner
from tests.simulation.disk import STACK, VOLUME
from tests.simulation.lab import Lab

pytestmark = pytest.mark.integration


@pytest.fixture
def owner():
    with search.wired() as wiring:
        made = CarelessOwner(Lab("abc", seed=0))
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
    known = {
        ("failover", STACK): owner.failover,
        ("up",): owner.up,
        ("up", "--refresh"): owner.refresh_up,
    }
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
    assert not owner.lab.swarm.serving()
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
    assert (lost_writes(owner), bool(owner.lab.swarm.serving().store.live)) == (0, False)
    owner.has_failover = True
    follow(owner, owner.run(owner.failover), "`` switches failover on")
    assert lost_writes(owner) == 0


def pair(owner):
    record = owner.lab.swarm.record
    return owner.lab.phones[record.home], owner.lab.phones[record.standby]


@pytest.mark.parametrize("choice", ["switch on", "failover"])
def test_failover_is_removed_although_its_primary_was_off(owner, choice):
    home, _ = pair(owner)
    home.cut_power()
    owner.has_failover = False
    refusal = owner.run(owner.up)
    assert "is still in the store" in refusal
    if choice == "failover":
        follow(owner, refusal, "Switch that phone on, or run ``; then try again")
    else:
        home.boot()
        owner.lab.loop.run(60)
    assert (owner.run(owner.up), lost_writes(owner)) == ("", 0)


def test_a_primary_without_a_fence_hands_over(owner):
    async def fail(*_):
        raise FailoverError("nft: not found")

    home, second = pair(owner)
    home.move = home.check = fail
    owner.lab.loop.run(15)
    follow(owner, status(owner), "cannot set the fence .* repair the phone, or run ``")
    assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, second)


def test_a_lonely_primary_serves_when_the_others_are_switched_on(owner):
    others = [it for it in owner.lab.phones.values() if it is not pair(owner)[0]]
    for phone in others:
        phone.cut_power()
    owner.lab.swarm.on_fault()
    owner.lab.loop.run(300)
    assert "nor a quorum of the managers; switch them on" in status(owner)
    for phone in others:
        phone.boot()
    owner.lab.swarm.on_fault()
    owner.lab.loop.run(120)
    assert (lost_writes(owner), status(owner)) == (0, "")


def test_a_stack_without_a_snapshot_in_reach_waits_for_its_primary(owner):
    for phone in (both := pair(owner)):
        phone.cut_power()
    refusal = owner.run(owner.failover)
    assert f"has a snapshot of {STACK}. {both[0].name} does not answer; switch it on" in refusal
    both[0].boot()
    owner.lab.swarm.on_fault()
    owner.lab.loop.run(300)
    assert lost_writes(owner) == 0


def test_a_standby_whose_program_has_stopped_is_repaired_and_takes_over(owner):
    _, second = pair(owner)
    second.stop_program()
    follow(owner, owner.run(owner.failover), "does not run on .*; `` starts it")
    owner.lab.loop.run(60)
    assert (owner.run(owner.failover), lost_writes(owner)) == ("", 0)


def test_a_restore_that_a_failover_has_overtaken_is_repeated(owner):
    assert owner.run(owner.backup) == ""
    owner.saved, computer = served(owner), owner.computer
    owner.lab.loop.run(60)
    later = served(owner) & ~owner.saved

    def fail_over_first(*given):
        del computer.unpack
        owner.failover()
        computer.unpack(*given)

    computer.unpack = fail_over_first
    assert "from its store. Run the same command again" in owner.run(owner.restore_volume)
    assert served(owner) & later == later != 0
    assert (owner.run(owner.restore_volume), lost_writes(owner)) == ("", 0)
    assert not served(owner) & later


def test_a_snapshot_is_deleted_with_its_volume(owner):
    def remove(volume, phone=""):
        delete.delete(owner.running_lab(), volume, phone, owner.computer.echo, yes=True)

    home, second = pair(owner)
    owner.has_stack, owner.lab.swarm.service = False, None
    owner.lab.swarm.stir()
    owner.assign_homes()
    owner.lab.loop.run(30)
    (line,) = advised(owner.run(remove, VOLUME, second.name), "`` deletes the volume on both")
    assert not owner.saved & ~second.store.latest.files.writes
    command, *_, volume = arguments(line)
    assert (command, "PHONE" in line, owner.run(remove, volume)) == ("delete-volume", False, "")
    owner.lab.loop.run(120)
    assert [
        it.files.writes if it.files else 0 for it in (home.store.live, second.store.latest)
    ] == [0, 0]


def test_a_stack_gets_failover_before_it_fails_over(owner):
    assert owner.run(owner.toggle_failover) == ""
    refusal, first = owner.run(owner.failover), owner.lab.swarm.serving()
    owner.has_failover = True
    follow(owner, refusal, "write failover: true for the stack, and run ``")
    owner.lab.loop.run(120)
    assert (owner.run(owner.failover), lost_writes(owner)) == ("", 0)
    assert owner.lab.swarm.serving() is not first


def test_a_primary_without_the_program_gets_it_and_hands_over(owner):
    home, second = pair(owner)
    home.stop_program()
    home.installation = None
    lines = [advised(it, "`` installs it") for it in (status(owner), owner.run(owner.failover))]
    assert lines[0] == lines[1]
    follow(owner, status(owner), "`` installs it")
    owner.lab.loop.run(60)
    assert (owner.run(owner.move, second.name), lost_writes(owner)) == ("", 0)
