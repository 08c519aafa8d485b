"""Follows the advice about backup files and scheduled backups."""

import re
import time

import pytest

from cloudlet.operations.backup import backup_status
from cloudlet.operations.monitoring.service_problems import TaskFailure, of_services
from cloudlet.operations.recorded import RecordedState
from components.project import run_options
from components.services import volume_data
from components.storage.backups import backup_lineage
from components.storage.folders import deployed_folders
from components.storage.folders.receipts import Receipts
from tests.support.advised import advised, arguments
from tests.support.backup_phone import NAS, PLACE
from tests.support.compose_app import LARGE, chosen
from tests.support.file_trees import write
from tests.support.scripted_lab import IMAGE, rows_in
from tests.support.swarm_answers import service, swarm, task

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


@pytest.mark.parametrize("at", ["", "AT=0s"])
def test_a_stack_is_restored_by_its_name_although_an_empty_volume_has_no_backup(lab, at):
    back_up(lab)
    lab.describe("data", "files")
    lab.type("make up")
    lab.add_rows(3)
    said = lab.type(f"make restore VOLUMES=app {at}")
    assert "app_files on b: is empty and has no such backup, so it stays as it is" in said
    assert lab.serves() == ("b", 5)
    assert "there is no backup of app_files" in lab.refuses("make restore VOLUMES=app_files")


def test_data_without_a_backup_stops_the_restore_of_its_stack_and_the_others_are_named(lab):
    back_up(lab)
    lab.describe("data", "files")
    lab.type("make up")
    lab.add_rows(3)
    lab.add_rows(2, "app_files")
    refusal = lab.refuses("make restore VOLUMES=app")
    assert lab.serves() == ("b", 8)
    lab.follow(refusal, "`` restores only the other volumes")
    assert (lab.serves(), lab.serves("app_files")) == (("b", 5), ("b", 2))


def test_a_running_lab_gets_only_the_volumes_of_a_file(lab):
    file = lab.save()
    lab.add_rows(3)
    refusal = lab.refuses(f"make restore FILE='{file}'")
    lab.follow(refusal, "name them or their stacks: ``", dots="app")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5, 8])


def test_the_advised_restore_brings_back_what_a_failed_edit_has_changed(lab):
    spec, file = lab.swarm["app_web"], lab.save()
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
    (warning,) = backup_status.shrink_warnings(back_up(lab).report().copied, time.time())
    printed = lab.follow(warning, "`` restores the last backup before the loss")
    assert len(re.findall(r"(?m)^\d{4}-", lab.follow(printed, "`` shows all backups"))) == 2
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


def run_everywhere(lab):
    """Each phone has its own volume app_logs, with 4 rows and a backup."""
    lab.describe("logs", mode="global")
    lab.type("make up FORCE=app")
    for name, machine in lab.machines.items():
        machine.fake.write(f"{PLACE}/declared", f"app_logs app_logs@{name} app\n")
        lab.add_rows(4, "app_logs", name)
        back_up(lab, name)


def fall_behind(lab, phone):
    backup_lineage.begin(lab.hosts[phone], "app_logs", as_of=1)
    (problem,) = back_up(lab, phone).problems()
    return problem.message


def rows_of_logs(lab):
    return [rows_in(lab.files("app_logs", it)) for it in "ab"]


@pytest.mark.parametrize("fault", ["shrunk", "behind"])
def test_one_phones_volume_of_a_global_service_is_restored_alone(lab, fault):
    run_everywhere(lab)
    lab.add_rows(2, "app_logs", "a")
    for row in lab.files("app_logs", "b").glob("row-[123]"):
        row.unlink()
    if fault == "shrunk":
        (message,) = backup_status.shrink_warnings(back_up(lab, "b").report().copied, time.time())
    else:
        message = fall_behind(lab, "b")
    lab.follow(message, "`` restores")
    assert rows_of_logs(lab) == [6, 4]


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
    lab.type(lines[1])
    assert (lab.serves(), rows_in(lab.folder / "out")) == (("a", 5), 5)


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
    lab.follow(refusal, "backupPassword if it had one; `` then reads the backups")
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


def test_one_phone_of_a_global_service_keeps_its_data_and_the_other_can_still_choose(lab):
    run_everywhere(lab)
    messages = {}
    for phone in "ab":
        (lab.files("app_logs", phone) / "row-0").unlink()
        messages[phone] = fall_behind(lab, phone)
    lab.follow(messages["b"], "`` keeps the present data")
    assert [len(back_up(lab, it).problems()) for it in "ab"] == [1, 0]
    lab.follow(messages["a"], "`` restores that backup")
    assert rows_of_logs(lab) == [4, 3]


def test_a_phone_without_the_volume_cannot_keep_it(lab):
    assert "a does not answer, or lacks" in lab.refuses("make restore VOLUMES=app PHONE=a KEEP=1")


def test_a_lost_volume_returns_once_the_settings_of_its_backups_are_back(lab):
    back_up(lab)
    lab.type("make up")
    lab.has_backups = False
    for machine in lab.machines.values():
        (machine.fake.root / PLACE / "places").unlink()
    lab.off = lab.removed = {"b"}
    refusal = lab.refuses("make up")
    lab.has_backups = True
    lab.machines["a"].backups.configure([NAS])
    lab.follow(refusal, "into the lab's file again.*; `` then reads the backups")
    assert lab.serves() == ("a", 5)


def test_a_restore_that_a_move_has_overtaken_is_repeated(lab):
    line, answer = f"make restore FILE='{lab.save()}' VOLUMES=app", lab.said.append
    lab.add_rows(3)

    def move_first(_question):
        lab.said.append = answer
        lab.type("make move VOLUME=app_data PHONE=a")

    lab.said.append = move_first
    lab.follow(lab.refuses(line), "nothing was replaced; run ``, and then the same command again")
    assert lab.serves() == ("a", 8)
    lab.type(line)
    assert (lab.serves(), lab.all_rows()) == (("a", 5), [5, 8, 8])


@pytest.mark.parametrize("saved_on", "ab")
def test_a_removed_stack_gets_its_file_once_its_dead_phone_is_removed(lab, saved_on):
    lab.type(f"make move VOLUME=app_data PHONE={saved_on}")
    line = f"make restore FILE='{lab.save()}' VOLUMES=app"
    lab.type("make move VOLUME=app_data PHONE=b")
    lab.stacks = {}
    lab.type("make up")
    lab.off = {"b"}
    assert lab.refuses(line).rstrip().endswith("lost, remove it from the lab's file")
    lab.removed = {"b"}
    lab.type(line)
    lab.describe()
    lab.type("make up")
    assert lab.serves() == ("a", 5)


def test_a_phone_that_was_off_gets_its_volume_of_a_global_service_later(lab):
    run_everywhere(lab)
    line = f"make restore FILE='{lab.save()}' VOLUMES=app"
    for phone in "ab":
        lab.add_rows(2, "app_logs", phone)
    lab.off = {"b"}
    assert "app_logs is not restored, because b does not answer; switch it on" in lab.type(line)
    assert rows_of_logs(lab) == [4, 6]
    lab.off = set()
    lab.type(line)
    assert rows_of_logs(lab) == [4, 4]


def test_a_failed_rollback_that_status_reports_gets_the_old_data(lab):
    file = lab.save()
    (lab.files() / "row-0").unlink()
    web = service("app_web") | {"UpdateStatus": {"State": "rollback_paused"}}
    failure = TaskFailure(service_id=web["ID"], phone="b", at=0, ago=2, error="exit 1")
    found = swarm([web], [task(web, 1, "ready", desired="ready")])
    (problem,) = of_services(found, RecordedState(), [failure])
    lab.follow(problem.message, "`` brings the old data back", file=file)
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [4, 5])


def test_a_backup_is_tested_once_its_phone_has_room(lab):
    back_up(lab)
    lab.machines["b"].has_free(1)
    refusal = lab.refuses("make backup-test")
    lab.machines["b"].has_free(
        int(re.search(r"needs (\d+) MB free .* make room there", refusal)[1])
    )
    assert "5 files" in lab.type("make backup-test")
    assert (lab.serves(), lab.all_rows()) == (("b", 5), [5])


@pytest.mark.parametrize("is_readable", [True, False])
def test_a_clone_decides_about_files_that_only_a_backup_has(lab, monkeypatch, is_readable):
    def mount(role):
        web = {"image": f"{IMAGE}:1", "volumes": [chosen(role, "./src", read_only=True)]}
        lab.stacks["app"] = {"services": {"web": web}}
        lab.read_files()
        return lab.specs["app"]

    def refusal():
        folders, receipts = mount("release").data_folders, Receipts(lab.folder, "lab")
        return "".join(
            deployed_folders.refusals(folders, lab.hosts, receipts, {}, has_backups=True)
        )

    write(lab.folder, {"src/main.py": b"1", "src/logo.png": LARGE})
    mount("mirror")
    lab.type("make up FORCE=app")
    lab.add_rows(4, "app_dir-src")
    back_up(lab, "b")
    lab.off = lab.removed = {"b"}
    lab.end_swarm()
    lab.lose_state()
    if not is_readable:
        lab.machines["a"].backups.off("nas")
    assert ("may lack files of" if is_readable else "more files in a backup") in refusal()
    with monkeypatch.context() as run:
        *_, option, volume = arguments(*advised(refusal(), "`` deploys only this computer's"))
        run.setenv(run_options.PRUNE, volume)
        assert (option, refusal()) == ("--prune", "")
    lab.machines["a"].backups.off()
    role, line = advised(refusal(), r"write x-cloudlet-role: (\w+) at its mount, and run ``")
    mount(role)
    lab.type(line)
    assert lab.serves("app_dir-src") == ("a", 4)
