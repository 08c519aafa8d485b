"""A volume without room for a copy gets a fresh scheduled backup before a new image.

The harmful siblings are an update for which no other machine takes that backup, a backup that
lacks the last writes, an undo whose backup is gone, and a restore of the copy that has no files.
"""

from itertools import count

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import undo
from cloudlet.operations.volumes import update_copies
from components.remote.ssh import PhoneError
from components.storage.updates.steps import UpdateError
from components.storage.volumes import inventory
from tests.unit.storage.updates.test_plain_up import NEW, OLD, Lab

GIGABYTE = 1024 * 1024


def crowded(folder, monkeypatch):
    """The volume x_data is larger than its phone's free disk."""
    lab = Lab(folder, monkeypatch)
    phone = lab.machines["b"]
    phone.free, phone.backups = GIGABYTE, {}
    phone.do_needs = lambda volume: str(50 * GIGABYTE if volume == "x_data" else 1)
    return lab


@pytest.fixture
def lab(tmp_path, monkeypatch):
    return crowded(tmp_path, monkeypatch)


def kept(lab):
    """The purpose and the rows of each copy that is in a scheduled backup."""
    phone = lab.machines["b"]
    copies = (data for data in phone.volumes.values() if data.backup)
    return [(data.purpose.split()[0], phone.backups[data.backup].rows) for data in copies]


def test_each_new_tag_deploys_without_a_label_and_can_be_undone(lab):
    assert (lab.deploy(1), lab.deploy(2), kept(lab)) == (0, 0, [("before-update", {"old"})])
    lab.data("x_data").rows.add("new")
    lab.command(undo.undo)
    assert (lab.state, kept(lab)) == (NEW, [("undone-update", {"old", "new"})])
    assert "its files are in the scheduled backup of 2001-" in lab.text


def test_a_crash_returns_with_the_rows_that_were_written_during_the_first_pass(lab):
    phone = lab.machines["b"]
    first_pass = phone.elsewhere_prepare

    def prepare(volume):
        time = first_pass(volume)
        if "x_web" in lab.tasks:
            lab.data("x_data").rows.add("late")
        return time

    phone.elsewhere_prepare = prepare
    lab.breaks(1)
    assert (lab.deploy(1), lab.state) == (1, (0, 0, {"old", "late"}))


def test_the_volumes_that_fit_keep_their_copy_on_the_phone(lab):
    def deploy(release):
        lab.write(release)
        web = lab.stacks["x"]["services"]["web"]
        lab.stacks["x"]["services"]["db"] = web | {"volumes": ["rows:/rows"]}
        lab.stacks["x"]["volumes"]["rows"] = {}
        return lab.up()

    lab.machines["a"].free = 1
    assert (deploy(0), deploy(1)) == (0, 0)
    copies = lab.machines["b"].volumes.items()
    places = {(name.partition(".")[0], bool(data.backup)) for name, data in copies if data.purpose}
    assert places == {("x_data", True), ("x_rows", False)}


def test_without_another_machine_the_stack_is_held_back(lab):
    lab.machines["b"].backups = None
    assert (lab.deploy(1), lab.state, lab.starts) == (1, OLD, [])
    assert "x_data cannot be backed up elsewhere: the lab makes no scheduled backups" in lab.text
    assert '"data without backup"' in lab.text


def test_the_new_version_does_not_start_if_the_last_backup_fails(lab):
    def fail(*_):
        raise PhoneError("the connection broke")

    lab.machines["b"].elsewhere_keep = fail
    assert (lab.deploy(1), lab.state, lab.stage("x")) == (1, OLD, None)


def test_an_undo_stops_nothing_if_the_backup_is_gone(lab):
    assert lab.deploy(1) == 0
    lab.machines["b"].backups.clear()
    with pytest.raises(UpdateError, match="which is gone"):
        lab.command(undo.undo)
    assert (lab.state, lab.stage("x")) == (NEW, None)


def test_no_command_takes_the_copy_for_an_empty_one(lab):
    assert lab.deploy(1) == 0
    (copy,) = (copy for copy in inventory.read(lab.hosts["b"]).copies if copy.name)
    with pytest.raises(OperationError, match=r"AT=2001-|--at 2001-"):
        update_copies.refuse_scheduled(lab.hosts, copy)


def test_one_more_up_ends_an_undo_that_was_killed_at_any_step(tmp_path, monkeypatch):
    for last in count():
        with monkeypatch.context() as patch:
            lab, changes = crowded(tmp_path, patch), count()
            assert lab.deploy(1) == 0
            lab.data("x_data").rows.add("new")
            if not lab.kill(lambda: lab.command(undo.undo), lambda: next(changes) == last):  # noqa: B023
                break
            lab.up()
            # The first change precedes that of the lock file, which then still has the new tag.
            assert lab.state == (OLD if last else NEW)
            assert ("undone-update", {"old", "new"}) in kept(lab)
