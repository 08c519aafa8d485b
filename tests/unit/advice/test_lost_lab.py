"""Follows the advice about the restore of a whole lab.

Of `adopt`, `docker swarm leave` and the start of a swarm, only the effects are imitated.
"""

import copy
import time
from dataclasses import replace
from pkgutil import resolve_name
from types import SimpleNamespace

import pytest

from cloudlet.operations.backup import inspection, lost_lab, restore, restore_plan, unsaved
from cloudlet.operations.backup.inspection import inspect_lab
from cloudlet.operations.swarm import recover
from tests.support.advised import advised, arguments
from tests.support.scripted_lab import IMAGE

pytestmark = pytest.mark.integration
NO_SWARM = {"LocalNodeState": "inactive", "ControlAvailable": False}


@pytest.fixture
def lost(lab, monkeypatch):
    """The swarm and the volume are gone. ``swarms`` has what each phone's Docker says of itself."""
    file, saved = lab.save(), copy.deepcopy((lab.swarm, lab.labels, lab.members))
    swarms = dict.fromkeys(lab.machines, NO_SWARM)

    def start_swarm(*_):
        lab.swarm, lab.labels, lab.members = saved
        lab.schedule()

    for owner, name, imitation in [
        (restore, "inspect_lab", inspect_lab),
        (inspection, "swarm_state", lambda it: swarms[it.phone]),
        (inspection, "list_nodes_from", lambda _: lab._manager()),
        (lost_lab, "swarm_state", lambda it: swarms[it.phone]),
        (lost_lab, "ROOT", lab.folder),
        (lost_lab, "_prepare", lambda *_: None),
        (lost_lab, "_remove_replaced", lambda *_: None),
        (lost_lab, "_restore_swarm", start_swarm),
    ]:
        monkeypatch.setattr(owner, name, imitation)
    for name, machine in lab.machines.items():
        machine.host_key = name
    lab.lose()
    lab.end_swarm()
    return SimpleNamespace(
        line=f"make restore FILE='{file}'", swarms=swarms, start_swarm=start_swarm
    )


def rebuild(lab, line):
    assert lab.all_rows() == []
    lab.follow(lab.type(line), "Now run ``")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5])


@pytest.mark.parametrize(
    ("is_manager", "reason"), [(False, "is still in a swarm"), (True, "has lost its quorum")]
)
def test_a_phone_leaves_its_swarm_for_that_of_the_backup(lab, lost, is_manager, reason):
    lost.swarms["a"] = {"LocalNodeState": "active", "ControlAvailable": is_manager}
    lab.has_leader = False
    line, phone = advised(lab.refuses(lost.line), rf"{reason}.* run `` on (\w+)")
    assert line == "docker swarm leave --force"
    lost.swarms[phone], lab.has_leader = NO_SWARM, True
    rebuild(lab, lost.line)


def test_the_manager_is_adopted_before_its_swarm_is_restored(lab, lost, monkeypatch):
    adopt, lab.off = resolve_name("cloudlet.cli.commands.adopt:run"), {"a"}
    monkeypatch.setattr(adopt, "callback", lambda phone, **_: lab.off.remove(phone))
    lab.follow(lab.refuses(lost.line), "`` connects that phone to the wifi; then restore again")
    rebuild(lab, lost.line)


def test_the_file_of_a_different_lab_restores_that_lab(lab, lost):
    lab.name = "school"
    (line,) = advised(lab.refuses(f"{lost.line} STACK=school"), "`` restores that lab")
    lab.name = arguments(line, "school")[2]
    rebuild(lab, line)


def test_a_lost_lab_returns_with_the_images_of_its_file(lab, lost):
    lab.releases.publish(IMAGE)
    lab.describe(tag="1.1.0")
    rebuild(lab, *advised(lab.declines(lost.line), "`` also brings back the images"))
    assert not [*lab.files().glob("schema-*")]


def test_a_swarm_without_a_quorum_is_recovered_with_its_newer_rows(lab, lost, monkeypatch):
    lab.add_rows(8, phone="b")
    lab.files(phone="b").with_name("cloudlet.generation").write_text(
        str(lab.stored["generations"]["app_data"])
    )
    lost.start_swarm()
    lost.swarms["a"], lab.has_leader = {"ControlAvailable": True}, False
    for name in ("swarm_state", "list_nodes_from"):
        monkeypatch.setattr(recover, name, getattr(inspection, name))
    monkeypatch.setattr(
        recover.sole_manager, "force_new_cluster", lambda *_: setattr(lab, "has_leader", True)
    )
    lab.follow(lab.follow(lab.refuses(lost.line), "To keep this swarm, run ``"), "on and run ``")
    assert (lab.serves(), lab.all_rows()) == (("b", 8), [8])


def test_the_file_can_be_chosen_over_a_scheduled_backup_from_the_future(lab, request, monkeypatch):
    phone = lab.machines["b"].fake
    phone.program("date", f"echo {int(time.time()) + 86400}")
    phone.succeeds("programs/copies.sh", "now")
    phone.place_of("date").unlink()
    lab.has_backups = True
    lab.add_rows(3)
    line = request.getfixturevalue("lost").line
    # The phones have their backup settings already.
    monkeypatch.setattr(restore_plan, "backup_args", lambda *_: dict.fromkeys(lab.machines))
    monkeypatch.setattr(restore_plan.scheduled_backups, "install", lambda *_: None)
    refusal = lab.refuses(line)
    assert "again with VOLUMES=none," in refusal
    lab.type(f"{line} VOLUMES=none")
    lab.follow(lab.refuses("make up"), "`` restores the scheduled backup")
    assert lab.serves() == ("b", 5)
    monkeypatch.setattr(restore, "inspect_lab", lambda *_: SimpleNamespace(alive=True, known=1))
    lab.follow(refusal, "run `` after that", file=lab.folder / "my backup")
    assert lab.serves() == ("b", 8)


def test_a_volume_that_comes_from_a_file_counts_as_saved_in_it(lab, lost, monkeypatch):
    monkeypatch.setattr(unsaved, "relies_on_files", lambda _: True)
    lab.type(lost.line)
    _, saved = lab.machines["b"].fake.succeeds(unsaved.SCRIPT, "list", "app_data").split()
    assert int(saved) > 0


def with_its_volume(lab, request, monkeypatch, *, resources):
    """The swarm is gone, but not the volume. Pulumi's state has so many ``resources``."""
    monkeypatch.setattr(lab, "lose", lambda: None)
    line = request.getfixturevalue("lost").line
    monkeypatch.setattr(
        restore, "inspect_lab", lambda *asked: replace(inspect_lab(*asked), known=resources)
    )
    return f"{line} APP=app"


def test_a_lab_that_is_down_is_not_rebuilt_to_restore_one_application(lab, request, monkeypatch):
    refusal = lab.refuses(with_its_volume(lab, request, monkeypatch, resources=0))
    assert "Run `make up" in refusal
    assert "VOLUMES=app_data" in refusal
    assert not lab.swarm


def test_a_rebuilt_lab_says_how_to_replace_the_data_that_it_kept(lab, request, monkeypatch):
    said = lab.type(with_its_volume(lab, request, monkeypatch, resources=9))
    assert "VOLUMES=app_data" in said.partition("Now run")[2]
