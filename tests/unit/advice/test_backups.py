"""Follows the advice about backup files and scheduled backups."""

import time

import pytest
from backup_phone import NAS, PLACE

from cloudlet.operations.volumes import copies
from components.services import volume_data
from components.volumes import origins
from tests.advised import advised
from tests.unit.scripted_lab import IMAGE

pytestmark = pytest.mark.integration


def back_up(lab, phone=""):
    """The volume's phone makes a scheduled backup. Its name is its second."""
    lab.has_backups = True
    time.sleep(1)
    (machine := lab.machines[phone or lab.serves()[0]]).fake.succeeds("programs/copies.sh", "now")
    return machine.backups


def test_a_dead_phones_volumes_come_from_a_file_together(lab):
    lab.describe("data", "files")
    lab.type("make up")
    lab.add_rows(2, "app_files")
    file, lab.off = lab.save(), {"b"}
    refusal = lab.refuses(f"make restore FILE='{file}' VOLUMES=app")
    lab.removed = {"b"}
    refusal = lab.refuses(*advised(refusal, "remove it from the lab's file, and run ``"))
    lab.follow(refusal, "if you have a backup, `` restores it", file=file)
    lab.type("make up")
    assert (lab.serves(), lab.serves("app_files")) == (("a", 5), ("a", 2))


def test_a_running_lab_gets_only_the_volumes_of_a_file(lab):
    file = lab.save()
    lab.add_rows(3)
    refusal = lab.refuses(f"make restore FILE='{file}'")
    lab.follow(refusal, "name them or their stacks: ``", dots="app")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5, 8])


def test_the_advised_backup_brings_back_what_a_failed_update_has_changed(lab):
    spec = lab.swarm["app_web"]
    (warning,) = volume_data.image_warnings(spec, can_update=False)
    lab.follow(warning, "run `` before such an update")
    (file,) = lab.folder.glob("*.age")
    (lab.files() / "row-0").unlink()
    lab.follow(volume_data.restore_advice(spec), "`` brings the old data back", file=file)
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [4, 5])


def test_a_move_from_a_dead_phone_ends_with_its_scheduled_backup(lab):
    back_up(lab)
    lab.off = {"b"}
    refusal = lab.refuses("make move VOLUME=app_data PHONE=a")
    lab.removed = {"b"}
    lab.follow(refusal, "remove it from the lab's file: `` then looks for a copy")
    assert lab.serves() == ("a", 5)


def test_a_dead_phones_labels_lead_its_backup_to_a_different_phone(lab):
    labels = lab.phones["b"] = {"labels": {"disk": "big"}}
    lab.describe(placement={"constraints": ["node.labels.disk == big"]})
    back_up(lab)
    lab.off = lab.removed = {"b"}
    assert "Give the labels of b to a different phone" in lab.refuses("make up")
    lab.phones["a"] = labels
    lab.type("make up")
    assert lab.serves() == ("a", 5)


def test_a_lost_volume_returns_when_its_destination_is_repaired(lab):
    (phone := back_up(lab)).off("nas")
    lab.lose()
    assert "repair the backup destination" in lab.refuses("make up")
    phone.off()
    lab.follow(lab.refuses("make up"), "`` restores the scheduled backup")
    assert lab.serves() == ("b", 5)


def test_a_volume_that_has_shrunk_gets_the_backup_before_the_loss(lab):
    back_up(lab)
    for row in [*lab.files().iterdir()][1:]:
        row.unlink()
    (warning,) = copies.shrink_warnings(back_up(lab).report().copied, time.time())
    printed = lab.follow(warning, "`` restores the last backup before the loss")
    lab.follow(printed, "`` shows all backups")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [1, 5])


@pytest.mark.parametrize(("choice", "rows"), [("restores that backup", 8), ("keeps the", 5)])
def test_data_behind_its_scheduled_backup_is_replaced_or_kept(lab, choice, rows):
    file = lab.save()
    lab.add_rows(3)
    (phone := back_up(lab)).off("nas")
    lab.off = lab.removed = {"b"}
    lab.follow(lab.refuses("make up"), "if you have a backup, `` restores it", file=file)
    phone.off()
    lab.follow(lab.type("make up"), f"`` {choice}")
    assert (lab.serves(), back_up(lab).problems()) == (("a", rows), [])


@pytest.mark.parametrize("fault", ["shrunk", "behind"])
def test_one_phones_volume_of_a_global_service_is_restored_alone(lab, fault):
    lab.describe("logs", mode="global")
    lab.type("make up")
    for name, machine in lab.machines.items():
        machine.fake.write(f"{PLACE}/declared", f"app_logs app_logs@{name}\n")
        lab.add_rows(4, "app_logs", name)
        back_up(lab, name)
    lab.add_rows(2, "app_logs", "a")
    for row in lab.files("app_logs", "b").glob("row-[123]"):
        row.unlink()
    if fault == "shrunk":
        (message,) = copies.shrink_warnings(back_up(lab, "b").report().copied, time.time())
    else:
        origins.begin(lab.hosts["b"], "app_logs", as_of=1)
        (message,) = (it.message for it in back_up(lab, "b").problems())
    lab.follow(message, "`` restores")
    assert [len([*lab.files("app_logs", it).glob("row-*")]) for it in "ab"] == [6, 4]


def test_a_scheduled_backup_from_before_an_update_gets_its_version_first(lab):
    back_up(lab)
    lab.time = int(time.time())
    lab.add_rows(3)
    lab.releases.publish(IMAGE)
    lab.type("make update APP=app")
    lab.follow(lab.declines(line := "make restore VOLUMES=app"), "back, first run ``")
    lab.type(line)
    assert (lab.serves(), [*lab.files().glob("schema-*")]) == (("b", 5), [])


def test_a_lost_volume_returns_before_a_move_or_a_copy(lab):
    back_up(lab)
    lab.off = lab.removed = {"b"}
    lines = "make move VOLUME=app_data PHONE=a", f"make cp FROM=app_data:/ TO='{lab.folder}/out'"
    (line,) = {line for it in lines for line in advised(lab.refuses(it), "``")}
    lab.type(line)
    printed = lab.type(lines[1])
    assert (lab.serves(), len([*lab.folder.glob("out/row-*")])) == (("a", 5), 5)
    assert "saved app_data" in lab.follow(printed, "copy a database with ``")


def test_the_file_of_a_different_lab_fills_a_volume(lab):
    lab.name = "school"
    file, lab.name = lab.save(), "lab"
    lab.add_rows(3)
    lab.follow(lab.refuses(f"make restore FILE='{file}'"), "that it shall get: ``", dots="app")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5, 8])


def test_backups_are_read_again_once_their_settings_are_back(lab):
    phone = back_up(lab)
    lab.add_rows(3)
    lab.has_backups = False
    (phone.fake.root / PLACE / "places").unlink()
    refusal = lab.refuses(line := "make restore VOLUMES=app")
    lab.has_backups = True
    phone.configure([NAS])
    lab.follow(refusal, "backupPassword back, and run ``")
    lab.type(line)
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5, 8])


def test_a_service_that_swarm_has_moved_gets_its_dead_phones_backup(lab):
    """Older releases tied no volume to its phone."""
    back_up(lab)
    lab.off = lab.removed = {"b"}
    lab.stored, lab.labels = {"phones": lab.stored["phones"]}, {"app_data": ["a"]}
    lab.add_rows(1)
    lab.schedule()
    lab.follow(lab.type("make up"), "If it started empty there, `` replaces it")
    assert (lab.serves(), lab.all_rows()) == (("a", 5), [1, 5, 5])
