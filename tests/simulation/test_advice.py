"""Follows the advice about the data of a stack with failover, and counts its writes."""

import json
import re
from collections import UserDict
from dataclasses import replace
from unittest.mock import Mock, patch

import pytest

from cloudlet import lifecycle
from cloudlet.errors import SetupError
from cloudlet.lab_file.lab_location import plain_state_file
from cloudlet.operations.failover import standbys
from cloudlet.operations.swarm import recover
from cloudlet.operations.volumes import delete
from components.compose.identifiers import PHONE_LABEL
from components.project.layout import Layout
from components.services import holds
from components.storage.failover import standby, switching
from components.storage.failover.program.interfaces import FailoverError
from tests.simulation import search
from tests.simulation.careless_owner import CarelessOwner
from tests.simulation.computer import KilledError
from tests.simulation.disk import STACK, VOLUME
from tests.simulation.lab import Lab
from tests.support.advised import advised, arguments

pytestmark = pytest.mark.integration


@pytest.fixture
def owner(request):
    with search.wired() as wiring:
        made = CarelessOwner(Lab(getattr(request, "param", "abc"), seed=0))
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


def follow(owner, text, sentence, **answers):
    (line,) = advised(text, sentence, **answers)
    command, _, _, *words = arguments(line)
    known = {
        ("failover", STACK): owner.failover,
        ("up",): owner.up,
        ("down",): owner.down,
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


def third(owner):
    (phone,) = {*owner.lab.phones.values()} - {*pair(owner)}
    return phone


def switch(owner, *, on=(), off=(), seconds=120):
    for phone in on:
        phone.boot()
    for phone in off:
        phone.cut_power()
    owner.lab.swarm.on_fault()
    owner.lab.loop.run(seconds)


def moves_whole(owner, phone):
    assert owner.run(owner.move, phone.name) == ""
    assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, phone)


def test_a_move_says_that_an_unfinished_update_keeps_its_service_stopped(owner, capsys):
    assert owner.run(owner.toggle_failover) == ""
    holds.begin(owner.lab.swarm.service, holds.Hold.UPDATE)
    owner.lab.loop.run(60)
    with patch.object(owner.computer, "echo", print):
        assert owner.run(owner.move, "c") == ""
    printed = capsys.readouterr().out
    assert "app_db stays stopped until `make up` deploys it" in printed
    assert "starting" not in printed


def interrupt_protection(owner):
    """The phones have the program, and the volume is still a plain one."""
    assert owner.run(owner.toggle_failover) == ""
    with patch.object(switching, "switch_on", side_effect=KilledError):
        assert owner.run(owner.toggle_failover) == "killed"


@pytest.mark.parametrize("command", ["status", "failover"])
def test_a_half_protected_stack_gets_its_standby(owner, command):
    interrupt_protection(owner)
    text = status(owner) if command == "status" else owner.run(owner.failover)
    follow(owner, text, "is not protected yet; run ``")
    moves_whole(owner, pair(owner)[1])


def test_a_stack_without_any_snapshot_does_not_start_empty(owner):
    owner.has_failover = False
    assert (owner.run(owner.down), owner.run(owner.up), lost_writes(owner)) == ("", "", 0)
    with patch.object(switching, "switch_on", side_effect=KilledError):
        assert owner.run(owner.toggle_failover) == "killed"
    switch(owner, off=[home := owner.lab.swarm.serving()])
    (line,) = advised(owner.run(owner.failover), "no phone has a snapshot .* `` looks for a copy")
    assert arguments(line)[0] == "up"
    owner.run(owner.up)
    said = "\n".join(owner.computer.said)
    assert not owner.lab.swarm.serving()
    switch(owner, on=[home])
    follow(owner, said, "does not answer, so the next `` continues")
    assert lost_writes(owner) == 0


def test_a_renamed_phone_gets_the_stack_after_up(owner):
    lab, phone = owner.lab, third(owner)

    class ByAnyName(UserDict):
        """Until `up`, the phones use the old name."""

        def __missing__(self, _old):
            return phone

    keys = (it.installation.host_keys for it in lab.phones.values())
    for names in (lab.phones, lab.swarm.ready, lab.swarm.availability, *keys):
        names["z"] = names.pop(phone.name)
    phone.name, lab.phones, lab.swarm.managers = "z", ByAnyName(lab.phones), (*lab.phones,)
    owner._learn_hosts()
    follow(owner, owner.run(owner.move, "z"), "still know z as .; first run ``")
    moves_whole(owner, phone)


def exclude(owner, *phones):
    constraints = [f"node.labels.{PHONE_LABEL} != {it.name}" for it in phones]
    owner.settings = owner.settings | {"constraints": constraints}
    assert owner.run(owner.up) == ""


def test_a_constraint_changes_in_two_steps(owner):
    old, new = pair(owner)[0], third(owner)
    exclude(owner, new)
    assert "first allow the old and the new phones" in owner.run(owner.move, new.name)
    exclude(owner)
    moves_whole(owner, new)
    exclude(owner, old)
    assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, new)


@pytest.mark.parametrize("choice", ["switch on", "failover"])
def test_a_move_ends_although_its_primary_has_died_meanwhile(owner, choice):
    (home, second), ask = pair(owner), standby.ask
    with patch.object(standby, "ask", lambda *given: home.cut_power() or ask(*given)):
        refusal = owner.run(owner.move, second.name)
    assert f"is the primary of {STACK}, and does not answer. Switch it on" in refusal
    if choice == "failover":
        follow(owner, refusal, "run ``, so that its standby takes over")
        assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, second)
    else:
        switch(owner, on=[home])
        moves_whole(owner, second)


def test_a_hand_over_that_was_given_up_is_tried_again(owner):
    def reboot_first(*given):
        home.cut_power()
        home.boot()
        return wait(*given)

    home, wait = pair(owner)[0], standby.wait
    with patch.object(standby, "wait", reboot_first):
        assert "Try again in a minute" in owner.run(owner.failover)
    owner.lab.loop.run(60)
    assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, home)
    owner.saved = served(owner)
    assert (owner.run(owner.failover), lost_writes(owner)) == ("", 0)
    assert owner.lab.swarm.serving() is not home


def test_up_continues_without_a_primary_that_its_standby_has_replaced(owner):
    home, second = pair(owner)
    exclude(owner, third(owner))
    switch(owner, off=[home], seconds=300)
    owner.remove_phone(home.name)
    owner.saved |= served(owner)
    follow(owner, owner.run(owner.failover), f"`` can continue without {home.name}")
    assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, second)


@pytest.mark.parametrize("owner", ["abcd"], indirect=True)
def test_up_finds_the_snapshot_of_a_permanently_lost_primary(owner):
    home, second = pair(owner)
    # The quorum must outlast both.
    owner.lab.swarm.managers = tuple(it for it in owner.hosts if it != home.name)
    owner.lab.swarm.on_fault()
    assert owner.run(owner.up) == ""
    switch(owner, off=[home, second])
    (line,) = advised(owner.run(owner.failover), "remove it from the lab's file: `` then looks")
    assert arguments(line)[0] == "up"
    owner.remove_phone(home.name)
    assert f"{second.name} does not answer; switch it on" in owner.run(owner.up)
    assert not owner.lab.swarm.serving()
    switch(owner, on=[second], seconds=1)
    follow(owner, owner.run(owner.up), f"`` lets {second.name} take over")
    assert (owner.run(owner.up), lost_writes(owner)) == ("", 0)


def test_a_lonely_primary_serves_as_the_only_manager(owner, monkeypatch):
    def lead_alone(_lab, host):
        owner.lab.swarm.managers = (host.name,)
        owner.lab.swarm.on_fault()

    home, second = pair(owner)
    switch(owner, off=[second, third(owner)], seconds=300)
    assert not owner.lab.swarm.serving()
    (line,) = advised(status(owner), "switch them on, or run ``", manager=home.name)
    command, *_, phone = arguments(line)
    assert command == "recover"
    for name in ("_refuse_others", "_refuse_with_quorum", "carry_over"):
        monkeypatch.setattr(recover, name, Mock())
    monkeypatch.setattr(recover.sole_manager, "force_new_cluster", lead_alone)
    owner.state.name = "dev"
    recover.recover(owner.running_lab(), phone, print, yes=True)
    owner.lab.loop.run(180)
    assert (lost_writes(owner), owner.lab.swarm.serving()) == (0, home)


def test_a_volume_leaves_its_store_before_a_move(owner):
    second = pair(owner)[1]
    with patch.object(switching, "show", side_effect=KilledError):
        assert owner.run(owner.toggle_failover) == "killed"
    follow(owner, owner.run(owner.move, second.name), "is still in a store; first run ``")
    moves_whole(owner, second)


def test_a_new_volume_starts_on_the_phone_with_the_stacks_store(owner):
    (home, second), (group,), run = pair(owner), owner._groups(), owner.computer.run
    # An imitated phone has only one volume.
    owner.computer.run = lambda host, script, *words, **more: (
        "" if "app_new" in words and script != "inventory.sh" else run(host, script, *words, **more)
    )
    owner._groups = lambda: [replace(group, volumes={VOLUME: {}, "app_new": {}})]
    refusal = owner.run(owner.move, second.name, "app_new", False)
    phone = re.search(r"is in the store of (\w+); choose that phone", refusal)[1]
    assert owner.run(owner.move, phone, "app_new", False) == ""
    del owner._groups
    assert (owner.run(owner.up), lost_writes(owner), owner.lab.swarm.serving()) == ("", 0, home)


@pytest.mark.parametrize("command", ["update", "restore"])
def test_a_full_store_is_enlarged(owner, command):
    def room(phone, _volume):
        return f"{100 * 1024} {(phone.installation.settings.megabytes - 100) * 1024} 9000000 yes"

    def update():
        owner.write_newer_tag()
        owner.undo_update()

    owner.computer._volume_replace_room = room
    run = update if command == "update" else owner.restore_volume
    refusal = owner.run(run)
    owner.settings = owner.settings | {"megabytes": 400}
    follow(owner, refusal, rf"stacks\.{STACK}\.failoverSize.*, and run ``")
    assert (owner.run(run), lost_writes(owner)) == ("", 0)


def test_the_data_outlasts_the_down_that_clean_asks_for(owner, tmp_path, monkeypatch):
    def clean():
        file.write_text(
            json.dumps({"checkpoint": {"latest": owner.state.read_state()["deployment"]}})
        )
        return lifecycle.clean(layout)

    monkeypatch.setattr(lifecycle, "is_simulated", lambda _: False)
    layout = Layout(root=tmp_path)
    (file := plain_state_file(layout.state, "cloudlet", "school")).parent.mkdir(parents=True)
    with pytest.raises(SetupError) as refusal:
        clean()
    follow(owner, str(refusal.value), "first run ``", lab="school")
    assert (clean(), file.exists()) == (0, False)
    assert (owner.run(owner.up), lost_writes(owner)) == ("", 0)
