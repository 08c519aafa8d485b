"""Single faults in the simulation, at many moments: what the manual promises for each."""

import pytest

from components.storage.failover.program.record import NOBODY, Record
from tests.simulation import faults, mutants
from tests.simulation.disk import VOLUME
from tests.simulation.loop import sleep
from tests.simulation.rules import RuleError
from tests.simulation.steps import homes, strike, until


@pytest.mark.parametrize("with_leader", [False, True])
def test_the_standby_of_a_dead_home_serves_within_180_s_and_lacks_90_s(protected, with_leader):
    for lab, home, standby in protected:
        died = lab.time()
        strike(lab, faults.power_cut, home)
        if with_leader:
            faults.election(lab, home)
        assert until(lab, lab.swarm.serving, 180)
        assert lab.swarm.serving() is standby
        assert died - standby.store.subvolumes[standby.store.pins()["sent._old"]].files.written < 90


def test_a_dead_standby_stops_nothing_even_if_it_was_the_leader(protected):
    for lab, home, standby in protected:
        container = home.container
        strike(lab, faults.power_cut, standby)
        faults.election(lab, standby)
        for _ in range(240):
            lab.loop.run(1)
            assert (lab.swarm.serving(), home.container) == (home, container)
        assert lab.swarm.record.standby not in (NOBODY, standby.name)


def wifi_drop(lab, home):
    end = strike(lab, faults.wifi_drop, home)
    lab.loop.run(20 + 40 * lab.random())
    end()


def router_reboot(lab, home):
    ends = [strike(lab, fault, home) for fault in (faults.router_reboot, faults.wifi_drop)]
    for end, seconds in zip(ends, (600, 30), strict=True):
        lab.loop.run(seconds * lab.random())
        end()


def power_cut(lab, home):
    ends = {phone: strike(lab, faults.power_cut, phone) for phone in lab.phones.values()}
    lab.loop.run(600 * lab.random())
    for phone, end in ends.items():
        if phone is not home:
            end()
    lab.loop.run(240 * lab.random())
    ends[home]()


@pytest.mark.parametrize("fault", [wifi_drop, router_reboot, power_cut])
def test_the_home_stays_although_it_returns_last(protected, fault):
    for lab, home, _ in protected:
        fault(lab, home)
        lab.loop.run(200)
        assert homes(lab) == {home.name}
        assert lab.swarm.serving() is home


def test_a_restart_of_all_programs_restarts_no_task(protected):
    for lab, home, _ in protected:
        container, record = home.container, lab.swarm.record
        for phone in lab.phones.values():
            faults.program_crash(lab, phone)
        lab.loop.run(200)
        assert (home.container, lab.swarm.record) == (container, record)


def test_a_hand_over_sets_nothing_aside(protected):
    for lab, home, standby in protected:
        assert lab.owner.run(lab.owner.failover) == ""
        lab.loop.run(200)
        assert lab.swarm.record[1:3] == (standby.name, home.name)
        assert not any(phone.volumes.aside for phone in lab.phones.values())


def test_a_snapshot_that_is_newer_than_the_new_homes_is_set_aside(protected):
    """The home dies for good just after it has sent its data to a third phone."""
    for lab, home, standby in protected:
        third = next(it for it in lab.phones.values() if it not in (home, standby))
        standby.store.is_full = True
        lab.loop.run(20)
        lab.loop.spawn(home.process, home.agent.replication._transfer(third.name))
        assert until(lab, lambda: "seeded." + home.name in third.store.pins(), 100)  # noqa: B023
        newest = third.store.latest.files.writes
        strike(lab, faults.power_cut, home)
        lab.loop.run(400)
        assert lab.swarm.record[1:3] == (standby.name, third.name)
        assert [files.writes for files in third.volumes.aside.values()] == [newest]


async def hang():
    await sleep(None)


def test_a_standby_whose_disk_hangs_does_not_keep_the_snapshots_from_the_next_one(protected):
    for lab, home, standby in protected:
        standby.store.receive = lambda *_: hang()
        lab.loop.run(800)
        record = lab.swarm.record
        assert record.standby not in (NOBODY, standby.name)
        assert lab.time() - lab.phones[record.standby].store.latest.files.written < 90
        assert homes(lab) == {home.name}


def test_a_hand_over_whose_program_crashes_leaves_the_old_home_its_last_writes(protected):
    """The old home has sent them, but has not heard that they arrived."""
    for lab, home, standby in protected:
        home.agent.node.machine.on_wanted(standby.name)
        while home.container:
            lab.loop.run(0.01)
        earlier, last_writes = standby.store.latest, home.store.live.files.writes
        while standby.store.latest is earlier and earlier.files.writes != last_writes:
            lab.loop.run(0.001)
        faults.program_crash(lab, home)
        assert until(lab, lambda: lab.swarm.serving() is standby, 200)  # noqa: B023
        assert until(lab, lambda: not home.store.live, 200)  # noqa: B023
        assert not last_writes & ~home.store.latest.files.writes


def test_a_chosen_phone_serves_although_its_power_fails_just_as_it_has_won(protected):
    for lab, home, standby in protected:
        third = next(it for it in lab.phones.values() if it not in (home, standby))
        lab.loop.spawn(home.process, home.agent.replication._transfer(third.name))
        assert until(lab, lambda: third.store.latest, 100)  # noqa: B023
        home.stop_program()
        standby.stop_program()
        lab.rules.has_agreed = True
        third.agent.node.machine.on_wanted(third.name)
        while lab.swarm.record.home != third.name:
            lab.loop.run(0.01)
        strike(lab, faults.power_cut, third)()
        assert until(lab, lambda: lab.swarm.serving() is third, 400)  # noqa: B023


def test_the_state_learns_of_a_takeover_while_failover_was_being_switched_off(protected):
    for lab, home, standby in protected:
        owner = lab.owner
        end = strike(lab, faults.power_cut, home)
        owner.has_failover = False
        assert "is still in the store" in owner.run(owner.up)
        assert until(lab, lab.swarm.serving, 200)
        end()
        lab.loop.run(200)
        assert owner.run(owner.up) == ""
        assert owner.state.outputs("Volumes")["homes"] == {VOLUME: [standby.name]}


def test_a_lost_volume_does_not_start_empty_after_its_home_was_silent(protected):
    for lab, home, _ in protected:
        owner = lab.owner
        assert owner.run(owner.toggle_failover) == ""
        assert owner.run(owner.replace, home.name) == ""
        assert "is missing from" in owner.run(owner.up)
        end = strike(lab, faults.power_cut, lab.phones[home.name])
        assert "does not answer" in owner.run(owner.up)
        end()
        lab.loop.run(100)
        assert not lab.swarm.serving()


def test_a_choice_that_was_never_taken_back_ends_when_the_home_shows_that_it_lives(protected):
    """`make failover` was killed, and the chosen phone still does not reach the home."""
    for lab, home, standby in protected:
        lab.cuts[home.name, standby.name] = 1
        lab.swarm.on_fault()
        standby.agent.node.machine.on_wanted(standby.name)
        lab.loop.run(400)
        assert homes(lab) == {home.name}


def test_a_standby_takes_nothing_over_in_a_swarm_that_never_had_its_record(protected):
    """As after a `down` that it has missed. The home may have switched failover off."""
    for lab, home, _ in protected:
        strike(lab, faults.power_cut, home)
        lab.swarm.records = [Record()]
        lab.loop.run(400)
        assert lab.swarm.record == Record()


@pytest.mark.parametrize("has_older_program", [False, True])
def test_up_serves_the_newest_data_although_an_old_home_reaches_the_new_swarm_first(
    protected, has_older_program
):
    """It was off during the takeover and the `down`. An older program proposes in any swarm."""
    for lab, home, standby in protected:
        owner, old = lab.owner, lab.swarm.record
        end = strike(lab, faults.power_cut, home)
        assert until(lab, lab.swarm.serving, 200)
        lab.loop.run(100)
        assert owner.run(owner.down) == ""
        end()
        owner.prepare_phones(repairs=False)
        owner.make_swarm(repairs=False)
        lab.loop.run(60)
        if has_older_program:
            lab.swarm.commit(Record(old.epoch + 1, home.name, NOBODY, standby.name), home.name)
        else:
            assert lab.swarm.record == Record()
        assert owner.run(owner.up) == ""
        assert lab.swarm.serving() is standby


def test_up_names_the_copies_if_the_record_of_a_home_without_data_blocks_it(protected):
    for lab, home, standby in protected:
        owner = lab.owner
        assert owner.run(owner.toggle_failover) == ""
        owner.has_failover = True
        owner.assign_homes()
        lab.swarm.commit(Record(int(lab.time()), standby.name), standby.name)
        lab.loop.run(10)
        owner.run(owner.up)
        said = "\n".join(owner.computer.said)
        assert "does not answer" not in said
        assert f"`make move VOLUME={VOLUME} PHONE={home.name} NO_COPY=1`" in said


def test_a_standby_whose_proposal_is_held_back_grants_no_lease(protected):
    """Raft may commit the proposal at any later time, and the standby then serves at once."""
    for lab, home, standby in protected:
        held = []
        lab.swarm.commit = lambda *proposal, held=held: held.append(proposal)
        end = strike(lab, faults.wifi_drop, home)
        assert until(lab, lambda: standby.agent.node.machine.has_resigned, 200)  # noqa: B023
        end()
        lab.loop.run(60)
        strike(lab, faults.wifi_drop, home)
        del lab.swarm.commit
        assert lab.swarm.commit(*next(it for it in held if it[1] == standby.name))
        lab.loop.run(100)
        assert lab.swarm.serving() is standby


def test_a_store_whose_standby_has_forgotten_it_comes_out_in_a_new_swarm(protected):
    """The home gets no lease, and the standby has missed the only `up` with failover."""
    for lab, home, standby in protected:
        owner = lab.owner
        end = strike(lab, faults.power_cut, home)
        assert owner.run(owner.down) == ""
        end()
        owner.prepare_phones(repairs=False)
        owner.assign_homes()
        owner.make_swarm(repairs=False)
        end = strike(lab, faults.power_cut, standby)
        assert owner.run(owner.up)
        end()
        owner.has_failover = False
        assert owner.run(owner.refresh_up) == ""
        assert lab.swarm.serving() is home


def up_while_only_a_silent_standby_knows_of_its_takeover(lab):
    """The home is the worker, so that `down` finds two managers without it and its standby."""
    owner = lab.owner
    assert owner.run(owner.move, "d") == ""
    lab.loop.run(100)
    standby = lab.phones[lab.swarm.record.standby]
    ends = [strike(lab, faults.power_cut, lab.phones["d"])]
    assert until(lab, lab.swarm.serving, 200)
    ends.append(strike(lab, faults.power_cut, standby))
    assert owner.run(owner.down) == ""
    for end in ends:
        end()
    standby.stop_program()
    owner.prepare_phones(repairs=False)
    owner.make_swarm(repairs=False)
    strike(lab, faults.power_cut, standby)
    return standby, owner.run(owner.up)


def test_an_old_home_does_not_serve_while_its_standby_may_have_taken_over(protected):
    for lab, *_ in protected:
        standby, error = up_while_only_a_silent_standby_knows_of_its_takeover(lab)
        assert f"may be on {standby.name}" in error
        lab.loop.run(200)
        assert not lab.swarm.serving()


def test_the_rules_notice_if_that_standby_is_ignored(protected, monkeypatch):
    (rule,) = mutants.a_silent_standby_that_may_have_taken_over_is_ignored(monkeypatch.setattr)
    for lab, *_ in protected:
        with pytest.raises(RuleError, match=rule):
            up_while_only_a_silent_standby_knows_of_its_takeover(lab)


def test_a_restore_changes_nothing_if_the_home_moves_during_its_question(protected):
    for lab, home, standby in protected:

        def hand_over(*_, lab=lab, home=home, **__):
            strike(lab, faults.drain, home)
            lab.loop.run(120)

        lab.owner.computer.confirm = hand_over
        assert f"{home.name} no longer serves" in lab.owner.run(lab.owner.restore_volume)
        assert (lab.swarm.serving(), home.volumes.plain) == (standby, None)
