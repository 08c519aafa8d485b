"""A phone backs up data that is ahead of its scheduled backups, and reports data that is behind."""

import itertools
import re
import shutil
from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from cloudlet.operations.backup import backup_status, scheduled_restore, volume_restore
from cloudlet.operations.volumes.mounted import MountedVolume, PhoneVolume
from components.remote.ssh import PhoneError
from components.storage.backups import backup_lineage, recovery
from components.storage.backups.backup_destinations import READ_SCRIPT
from components.storage.volumes import inventory, on_phones
from tests.support.backup_phone import EVERY, NAS, PLACE, BackupPhone

DATA = "app_data"


@pytest.fixture
def new_phone(tmp_path, monkeypatch):
    numbers = itertools.count()

    def make(**settings):
        made = BackupPhone(tmp_path / str(next(numbers)), tmp_path / "servers", **settings)
        monkeypatch.setattr(on_phones, "run", made.run)
        made.runs(DATA)
        return made

    return make


def write(phone, count):
    (phone.data(DATA) / "rows").write_text(str(count))


def back_up(phone, *counts):
    for count in counts:
        write(phone, count)
        phone.round()
    return phone


def rows(phone, at=""):
    return int(phone.files(DATA, at)["rows"])


def all_rows(phone):
    return [rows(phone, it.time) for it in phone.backups(DATA).copies]


def kinds(phone):
    return [it.kind for it in phone.problems()]


def from_old_file(new_phone, **settings):
    """A new phone has the 100 rows of a backup file, and the NAS has 500."""
    dead = back_up(new_phone(), 100)
    saved = dead.now
    back_up(dead, 500)
    phone = new_phone(**settings)
    write(phone, 100)
    phone.restored(DATA, saved)
    return phone


def remove_new_tags(phone):
    tags = r',"(origin|machine|order|fingerprint)=[^"]*"'
    for file in phone.servers.rglob("*.json"):
        file.write_text(re.sub(tags, "", file.read_text()))


class TestDataThatIsBehind:
    @pytest.mark.parametrize("is_released", [False, True])
    def test_is_a_problem_and_neither_hides_nor_expires_the_newer_backup(
        self, new_phone, is_released
    ):
        phone = from_old_file(new_phone)
        if is_released:
            remove_new_tags(phone)
        (problem,) = back_up(phone, 101, 102, 103, 104).problems()
        assert problem.kind == "data-behind"
        assert rows(phone, re.search(r"AT=(\S+)`", problem.message)[1]) == rows(phone) == 500
        assert all_rows(phone) == [104, 103, 101, 500, 100]
        newest = inventory.newest_scheduled({phone.name: phone.host}, phone.name, DATA)
        recovery._stage(phone.host, newest, "app", ())
        assert (phone.data(DATA).parent / "cloudlet.new/rows").read_text() == "500"

    def test_is_found_in_a_stopped_stack_and_not_forgotten_while_the_nas_is_off(self, new_phone):
        phone = from_old_file(new_phone)
        phone.runs()
        phone.round()
        phone.round()
        assert kinds(phone) == ["data-behind"]
        phone.off("nas")
        phone.round()
        assert "data-behind" in kinds(phone)

    def test_is_unknown_until_the_nas_answers(self, new_phone):
        phone = from_old_file(new_phone, to=("phone-2", NAS))
        phone.off("nas")
        (unknown,) = backup_lineage.compare_restored({phone.name: phone.host})
        assert "may be on nas: it does not answer" in unknown.message()
        back_up(phone, 101, 102, 103)
        phone.off()
        phone.round(EVERY // 3)
        assert "data-behind" in kinds(phone)
        assert rows(back_up(phone, 104)) == 500

    @pytest.mark.parametrize("running", [(DATA,), ()], ids=["running", "stopped"])
    def test_becomes_the_newest_backup_once_the_owner_keeps_it(self, new_phone, running):
        phone = back_up(from_old_file(new_phone), 101)
        phone.runs(*running)
        phone.chosen(DATA)
        assert not kinds(phone)
        phone.round(10)
        assert (rows(phone), kinds(phone)) == (101, [])
        assert 500 not in all_rows(phone)

    def test_stays_behind_after_a_move(self, new_phone, monkeypatch):
        phones = {"phone-1": from_old_file(new_phone), "phone-2": new_phone(name="phone-2")}
        monkeypatch.setattr(on_phones, "run", lambda it, *words: phones[it.name].run(it, *words))
        write(phones["phone-2"], 100)
        backup_lineage.carry(*(it.host for it in phones.values()), DATA)
        assert kinds(back_up(phones["phone-2"], 101)) == ["data-behind"]

    def test_stays_behind_across_down_and_after_a_failover(self, new_phone):
        primary = back_up(from_old_file(new_phone), 101)
        shutil.rmtree(primary.fake.root / PLACE / "compared")
        assert kinds(back_up(primary, 102)) == ["data-behind"]
        standby = new_phone(name="phone-2")
        shutil.copytree(primary.data(DATA).parent, standby.data(DATA).parent, dirs_exist_ok=True)
        assert (kinds(back_up(standby, 103)), rows(standby)) == (["data-behind"], 500)

    def test_on_a_phone_that_was_given_up_does_not_outrank_its_successor(self, new_phone):
        former, successor = back_up(new_phone(), 100), new_phone(name="phone-2")
        write(successor, 100)
        successor.restored(DATA, former.now - 1)
        back_up(successor, 500)
        former.runs()
        former.round()
        assert all_rows(successor) == [500, 100]
        assert not backup_status.comparisons({"phone-1": former.report()}, {DATA: ["phone-2"]})
        former.runs(DATA)
        assert kinds(back_up(former, 101)) == ["data-behind"]
        assert rows(successor) == 500
        assert not kinds(back_up(successor, 501))


def test_a_volume_of_an_older_release_continues_its_backups(new_phone):
    phone = back_up(new_phone(), 1, 2)
    remove_new_tags(phone)
    phone.data(DATA).with_name("cloudlet.origin").unlink()
    shutil.rmtree(phone.fake.root / PLACE / "compared")
    assert not kinds(back_up(phone, 3, 4))
    assert all_rows(phone) == [4, 3, 1]


def test_a_volume_that_docker_has_made_anew_is_behind(new_phone):
    phone = back_up(new_phone(), 500)
    folder = phone.data(DATA)
    shutil.rmtree(folder.parent)
    folder.mkdir(parents=True)
    phone.round(10)
    assert (rows(phone), kinds(phone)) == (500, ["data-behind"])
    phone.chosen(DATA)
    phone.round(10)
    assert not kinds(phone)


def test_only_a_different_machine_takes_a_backup_for_that_of_a_lost_phone(new_phone):
    for phone, is_other in ((back_up(new_phone(), 1), False), (new_phone(), True)):
        found = inventory.newest_scheduled({phone.name: phone.host}, phone.name, DATA)
        assert found.is_orphan is is_other


class TestAVolumeWithoutAContainer:
    @pytest.fixture
    def stopped(self, new_phone):
        phone = back_up(new_phone(keep=9), 100)
        write(phone, 150)
        phone.runs()
        return phone

    def test_gets_one_backup_after_each_change_even_with_a_backup_command(self, stopped):
        stopped.fake.write(f"{PLACE}/commands/{DATA}", "app_web\ndump it\n")
        for _ in range(4):
            stopped.round()
        assert (all_rows(stopped), kinds(stopped)) == ([150, 100], [])
        assert all_rows(back_up(stopped, 160)) == [160, 150, 100]

    def test_is_a_problem_until_its_last_writes_are_backed_up(self, stopped):
        stopped.off("nas")
        stopped.round(30 * 86400)
        assert kinds(stopped) == ["copy-failed", "copy-late"]
        stopped.off()
        stopped.round()
        assert (rows(stopped), kinds(stopped)) == (150, [])

    def test_reaches_a_new_destination(self, stopped):
        stopped.round()
        stopped.round()
        stopped.configure((NAS, "phone-2"))
        stopped.round()
        stopped.off("nas")
        assert rows(stopped) == 150

    def test_is_not_late_when_its_service_starts_again(self, stopped):
        stopped.round()
        stopped.round(30 * 86400)
        stopped.runs(DATA)
        stopped.round(10)
        assert not kinds(stopped)

    def test_is_read_again_if_its_service_starts_during_the_backup(self, stopped):
        start = f'printf 170 >{stopped.data(DATA)}/rows; echo {DATA} >"$STATE/running"'
        stopped.fake.program("tar", f'rm "$0"; tar "$@"; {start}')
        stopped.round()
        assert (all_rows(stopped), kinds(stopped)) == ([170, 100], [])


class TestTheListOfDestinations:
    @pytest.mark.parametrize(
        "to", [("phone-3",), ("phone-2", "phone-3", "phone-4"), ("phone-1", "phone-4", NAS)]
    )
    def test_is_obeyed(self, new_phone, to):
        (last,) = back_up(new_phone(to=to), 1).report().copied
        assert last.places == [it.replace(NAS, "nas") for it in to if it != "phone-1"]
        assert not last.failed

    @pytest.mark.parametrize("listed", ["phone-1", "phone-4"], ids=["its own phone", "off"])
    def test_spares_other_phones_but_their_old_backups_can_be_restored(self, new_phone, listed):
        phone = back_up(new_phone(to=()), 1)
        phone.configure((listed,))
        phone.off("phone-4")
        assert kinds(back_up(phone, 2)) == ["copy-failed"]
        assert all_rows(phone) == [1]

    def test_needs_only_the_nas_to_call_a_volume_new(self, new_phone):
        phone = new_phone(to=("phone-2", NAS))
        asked = {phone.name: phone.host}, phone.name, DATA
        phone.off("phone-3")
        assert inventory.newest_scheduled(*asked, only_away=True) is None
        phone.off("nas")
        with pytest.raises(PhoneError, match="nas: it does not answer"):
            inventory.newest_scheduled(*asked, only_away=True)


class TestReadingABackup:
    @pytest.fixture
    def phone(self, new_phone):
        made = back_up(new_phone(to=("phone-2", NAS)), 100)
        self.folder = made.data(DATA)
        return made

    def seal(self):
        shutil.rmtree(self.folder)
        self.folder.symlink_to("sealed")

    def test_for_a_test_gives_a_former_primary_no_data(self, phone):
        self.seal()
        assert phone.fake.succeeds(READ_SCRIPT, "check", DATA).split()[0] == "1"
        assert self.folder.is_symlink()
        assert not [*phone.fake.root.rglob("rows")]

    def test_for_a_test_leaves_the_files_that_a_restore_has_staged(self, phone):
        write(phone, 50)
        staged = shutil.copytree(self.folder, self.folder.with_name("cloudlet.new"))
        phone.fake.succeeds(READ_SCRIPT, "check", DATA)
        assert (staged / "rows").read_text() == "50"

    def test_for_a_test_needs_no_script_of_the_phones_release(self, phone):
        (phone.fake.root / PLACE / "volume.sh").unlink()
        assert phone.fake.succeeds(READ_SCRIPT, "check", DATA).split()[0] == "1"

    def test_for_a_test_does_not_fill_the_disk(self, phone):
        phone.fake.program("stat", "echo '10 * 4096'")
        assert "MB free" in phone.fake.run(READ_SCRIPT, "check", DATA).stderr
        assert not any(" dump " in it for it in phone.fake.asked())

    def test_for_a_test_names_a_nas_that_is_off_or_has_missed_the_backup(self, phone, monkeypatch):
        monkeypatch.setattr(
            backup_status, "collect_reports", lambda _: {phone.name: phone.report()}
        )
        monkeypatch.setattr(
            backup_status, "run", lambda host, *words, **_: phone.run(host, READ_SCRIPT, *words)
        )

        def warnings():
            backup_status.check(Mock(hosts={phone.name: phone.host}), (told := []).append)
            assert "is complete" in told[0]
            return told[1:]

        assert warnings() == []
        phone.off("nas")
        assert warnings() == [f"warning: {DATA}: not tested on nas: it does not answer"]
        back_up(phone, 101).off()
        (missed,) = warnings()
        assert "is missing on nas" in missed

    @pytest.mark.parametrize("task", ["check", "bring"])
    def test_that_breaks_off_between_two_files_fills_no_sealed_volume(self, phone, task):
        self.seal()
        phone.fake.program("nice", 'shift 2; "$@" || exit; case $* in *" dump "*) exit 1 ;; esac')
        assert phone.fake.run(READ_SCRIPT, task, DATA, "app").returncode
        assert self.folder.is_symlink()
        assert not [*phone.fake.root.rglob("rows")]


def test_a_lost_volume_is_behind_the_nas_even_if_its_restore_is_interrupted(new_phone, monkeypatch):
    dead = back_up(new_phone(to=("phone-2", NAS)), 100)
    dead.off("phone-2")
    back_up(dead, 500)
    phone = new_phone(to=("phone-2", NAS))
    phone.off("nas")
    folder, volume = phone.data(DATA), MountedVolume(name=DATA, stack="app", services=())

    def run(_chosen, _restored, stage):
        stage()
        folder.with_name("cloudlet.new").rename(folder)
        raise KeyboardInterrupt

    held = PhoneVolume(volume=volume, phone=phone.name)
    move = Mock(
        lab=Mock(swarm_id=""), run=run, held=lambda *_: held, group=Mock(volumes={DATA: {}})
    )
    for module, name, answer in [
        (scheduled_restore, "_find", (Mock(held=()), {DATA})),
        (scheduled_restore.from_backup, "before_update", ()),
        (volume_restore, "plan_moves", ([move], {})),
        (volume_restore, "choice_of", {}),
        (volume_restore.homes, "locked", nullcontext()),
        (volume_restore.running_images, "admit_staged", {}),
    ]:
        monkeypatch.setattr(module, name, Mock(return_value=answer))
    monkeypatch.setattr(
        backup_status, "run", lambda it, *words, **_: phone.run(it, READ_SCRIPT, *words)
    )
    with pytest.raises(KeyboardInterrupt):
        scheduled_restore.restore(Mock(hosts={phone.name: phone.host}), DATA, "", print, yes=True)
    back_up(phone, 101).off()
    assert (kinds(back_up(phone, 102)), rows(phone)) == (["data-behind"], 500)


def test_backups_go_on_and_stay_after_a_clock_was_far_ahead(new_phone):
    phone, years = back_up(new_phone(keep=1), 100), 100_000_000
    phone.round(years)
    write(phone, 101)
    phone.round(EVERY - years)
    assert 101 in all_rows(phone)


def test_an_interrupted_first_backup_is_late_only_while_the_lab_has_the_volume(
    new_phone, monkeypatch
):
    phone = back_up(new_phone(), 7)
    (phone.fake.root / PLACE.lstrip("/") / "status" / DATA).unlink()

    def reports(*_):
        return {
            phone.name: phone.report(),
            "keeper": backup_status.parse("keeper", f"kept\t{DATA}\t1"),
        }

    lab = Mock(hosts=dict.fromkeys(reports(), phone.host))

    def problems():
        found = backup_status.newest(reports(), lab.hosts)
        return [it.kind for it in backup_status.problems(EVERY, found, phone.now)]

    assert problems() == ["copy-late"]
    phone.fake.write(f"{PLACE}/declared", "")
    phone.runs()
    phone.round()
    assert problems() == []
    monkeypatch.setattr(backup_status, "collect_reports", reports)
    backup_status.check(lab, (told := []).append)
    assert "the lab no longer uses this volume" in told[0]


@pytest.mark.parametrize("error", [12 * EVERY, 100_000_000], ids=["hours", "years"])
class TestAWrongClock:
    @pytest.mark.parametrize("is_released", [False, True])
    def test_that_was_ahead_hides_no_later_write(self, new_phone, error, is_released):
        phone = back_up(new_phone(keep=1), 1)
        write(phone, 20)
        phone.round(error)
        ahead = phone.backups(DATA).copies[0].time
        if is_released:
            for file in phone.servers.rglob("*.json"):
                file.write_text(re.sub(r',"(order|fingerprint)=[^"]*"', "", file.read_text()))
        (phone.servers / "clock").write_text(str(phone.now - error))
        phone.runs()
        back_up(phone, 300).round()
        assert (rows(phone), rows(phone, ahead), all_rows(phone)) == (300, 20, [300, 20, 1])
        newest = inventory.newest_scheduled({phone.name: phone.host}, phone.name, DATA)
        recovery._stage(phone.host, newest, "app", ())
        assert (phone.data(DATA).parent / "cloudlet.new/rows").read_text() == "300"

    def test_that_was_ahead_hides_no_backup_of_recovered_data(self, new_phone, error, monkeypatch):
        dead = new_phone()
        write(dead, 20)
        dead.round(error)
        (dead.servers / "clock").write_text(str(dead.now - error))
        back_up(dead, 300)
        (dead.servers / "clock").write_text(str(dead.now + error))
        phone = new_phone()
        write(phone, 300)
        monkeypatch.setattr(on_phones, "next_generation", lambda _: phone.now)
        newest = inventory.newest_scheduled({phone.name: phone.host}, phone.name, DATA)
        recovery._stage(phone.host, newest, "app", ())
        shutil.rmtree(phone.data(DATA).with_name("cloudlet.new"))
        assert (rows(back_up(phone, 301)), kinds(phone)) == (301, [])
        restored = phone.backups(DATA).copies[1]
        assert restored.as_of == newest.as_of

    def test_that_is_behind_now_loses_no_backup(self, new_phone, error):
        phone = back_up(new_phone(), 1, 2, 3)
        (phone.servers / "clock").write_text(str(phone.now - error))
        assert rows(phone) == 3
        assert all_rows(back_up(phone, 4, 5)) == [5, 4, 3, 2, 1]

    def test_does_not_make_a_leftover_the_newest_backup(self, new_phone, error):
        former = back_up(new_phone(), 1)
        back_up(new_phone(name="phone-2"), 2)
        former.runs()
        former.round(-error)
        assert all_rows(former) == [2, 1]
