"""Absent is not deleted: what a mirror removes, keeps, asks about and brings back."""

import os
import shutil
import time

import pytest

from cloudlet.cli import questions
from cloudlet.operations.configuration.add import add
from cloudlet.operations.errors import OperationError
from components.project import run_options
from components.storage.folders.mirroring import forecasts
from components.storage.folders.receipts import Receipts
from tests.support.catalogue_samples import FileLab
from tests.support.compose_app import LARGE, chosen
from tests.support.file_trees import write
from tests.support.mirrored_app import files_in, on_phone

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]
PHOTOS = {f"d/media/{number} \u00e4.jpg": b"photo %d" % number for number in range(12)}
FIRST, PRUNED = min(PHOTOS), ["app_dir-d"]
each_kind = pytest.mark.parametrize("site", ["large", "small", "written", "spread"], indirect=True)


@pytest.fixture
def app(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as made:
        yield made


@pytest.fixture
def site(app, request):
    kind = getattr(request, "param", "small")
    app.describe(chosen("mirror", "./d", read_only=kind != "written"))
    app.is_spread = kind == "spread"
    app.write({"d/index": b"one", "d/logo": LARGE if kind == "large" else b"", **PHOTOS})
    assert app.up() == ""
    return app


def photos(app):
    return len(files_in(app.volume() / "media"))


@each_kind
def test_a_clone_keeps_the_ignored_files_and_can_fetch_them(site):
    clone = site.clone("media")
    clone.write({"d/index": b"two"})
    warning = clone.up(yes=True)
    assert (photos(site), files_in(site.volume())["index"]) == (12, b"two")
    assert "keeps 12 files" in warning
    assert clone.up(may_ask=True) == warning
    assert clone.wired.moved == 0
    clone.write({"d/index": b"an edit that the fetch leaves"})
    clone.follow(warning, "cp")
    assert (clone.up(), clone.is_equal(), photos(site)) == ("", True, 12)
    assert b"an edit" in files_in(site.volume())["index"]
    clone.delete(FIRST)
    assert (clone.up(may_ask=True), photos(site)) == ("", 11)


@each_kind
def test_kept_files_go_on_request_and_come_back_with_one_command(site):
    clone, before = site.clone("media"), files_in(site.volume())
    assert "`make up PRUNE=app_dir-d`" in clone.up()
    clone.write({"d/index": b"second"})
    assert (clone.up(pruned=PRUNED), clone.is_equal()) == ("", True)
    clone.follow("".join(clone.said), "restore")
    clone.write({"d/new": b"1"})
    clone.up(yes=True)
    assert files_in(site.volume()) == before | {"new": b"1"}


def test_a_copy_of_the_receipts_is_not_this_computer(site):
    clone = site.clone(FIRST.rpartition("/")[2])
    shutil.copytree(site.folder.with_name(".cloudlet"), clone.folder.with_name(".cloudlet"))
    assert ("keeps 1 file " in clone.up(), photos(site)) == (True, 12)


def test_deleting_an_old_version_leaves_that_of_another_computer(site):
    clone = site.clone()
    clone.write({FIRST: b"a different photo"})
    clone.up()
    site.delete(FIRST)
    assert ("keeps 1 file " in site.up(), photos(site)) == (True, 12)


@each_kind
def test_an_unmounted_disk_removes_nothing_without_consent(site):
    site.delete(*PHOTOS)
    question = site.attempt(may_ask=True).question
    assert "would lose 12 files" in question
    assert "keeps 12 files" in site.up(agreed="a question about something else")
    assert photos(site) == 12
    assert (site.up(agreed=question), photos(site), len(site.set_aside())) == ("", 0, 12)


def test_the_plan_counts_the_files(site):
    def planned(app):
        return "".join(forecasts(app.plan().data_folders, Receipts(app.folder.parent, "lab")))

    assert planned(site) == ""
    site.delete(*PHOTOS)
    site.write({"d/index": b"two", "d/new": b""})
    assert planned(site) == "app_dir-d: ./d has 3 files; 1 new, 1 changed, 12 deleted"
    clone = site.clone()
    clone.last = site.last
    assert planned(clone) == "app_dir-d: ./d has 3 files; `up` removes none"


def test_a_mirror_without_a_receipt_is_taken_over_untouched(site):
    shutil.rmtree(site.folder.with_name(".cloudlet"))
    assert (site.up(), site.wired.moved) == ("", 0)
    site.delete(FIRST)
    assert (site.up(), photos(site)) == ("", 11)


def test_a_fresh_clone_may_prune_but_not_a_misspelt_volume(app, tmp_path, monkeypatch):
    app.describe("./d:/d:ro")
    app.write(PHOTOS)
    add(lab := FileLab.at(tmp_path), [app.folder], "", tmp_path, str, yes=True)
    monkeypatch.setattr("cloudlet.operations.labs.ROOT", tmp_path)
    monkeypatch.setattr(questions, "lab_folder", lambda: tmp_path)
    monkeypatch.setenv(run_options.PRUNE, "")
    questions.prune(lab, "app_dir-d")
    assert run_options.pruned() == PRUNED
    with pytest.raises(OperationError, match="no mounted folder has the volume 'app_d'"):
        questions.prune(lab, "app_dir-d,app_d")


def test_renaming_a_folder_asks_nothing(site):
    (site.folder / "d/media").rename(site.folder / "d/pictures")
    assert (site.up(may_ask=True), site.is_equal()) == ("", True)


@each_kind
def test_up_keeps_what_a_restore_brought_until_its_next_edit(site, tmp_path):
    saved = shutil.copytree(site.volume(), tmp_path / "backup")
    site.delete(*PHOTOS)
    site.write({"d/index": b"a mistake"})
    site.up(yes=True)
    assert photos(site) == 0
    site.restore(saved)
    site.up(yes=True)
    site.write({"d/new": b"1"})
    assert "1 file from a restore" in site.up(yes=True)
    assert files_in(site.volume()) == files_in(saved) | {"new": b"1"}
    site.write({"d/index": b"three"})
    assert "from a restore" not in site.up()
    assert (photos(site), files_in(site.volume())["index"]) == (12, b"three")


@pytest.mark.parametrize("step", ["move", "failover"])
def test_a_restore_also_lasts_if_the_volume_moves_before_the_next_up(site, tmp_path, step):
    saved = shutil.copytree(site.volume(), tmp_path / "backup")
    site.write({"d/index": b"a mistake"})
    site.up()
    site.restore(saved)
    moving = site.volume().rename(tmp_path / "moving")
    shutil.rmtree(site.volume().parent)
    site.volume().mkdir(parents=True)
    if step == "move":
        site.restore(moving)
    else:
        moving.rename(site.volume())
    assert ("from a restore" in site.up(), files_in(site.volume())["index"]) == (True, b"one")


def test_a_partly_restored_folder_is_mirrored_again_as_advised(site):
    site.delete(*PHOTOS)
    site.write({"d/.cloudlet-keep": b"incomplete"})
    (warning,) = site.plan().warnings
    site.follow(warning, "cp")
    site.delete(warning.partition("delete ")[2].split()[0])
    site.write({"d/index": b"two"})
    assert (site.up(), site.is_equal(), photos(site)) == ("", True, 12)


def test_a_restore_outweighs_a_deletion_that_was_never_deployed(site):
    site.delete(FIRST)
    site.restore(site.volume())
    assert ("keeps 1 file " in site.up(), photos(site)) == (True, 12)


def test_a_new_phone_gets_the_edits_that_its_backup_lacks(site, tmp_path):
    saved = shutil.copytree(site.volume(), tmp_path / "backup")
    site.write({"d/index": b"two"})
    site.up()
    shutil.rmtree(site.volume().parent)
    site.volume().mkdir(parents=True)
    site.restore(saved)
    assert (site.up(), site.is_equal()) == ("", True)


def test_the_filler_of_a_phone_that_missed_up_brings_edits_and_removes_nothing(site):
    site.delete(FIRST)
    site.write({"d/index": b"two"})
    site.fill(site.remember(site.plan()))
    assert (photos(site), files_in(site.volume())["index"]) == (12, b"two")
    assert len([*site.volume().glob(".cloudlet-set-aside/*.tar.gz")]) == 1
    assert (site.up(), site.is_equal()) == ("", True)


def test_a_kept_file_does_not_give_way_to_a_folder_or_the_reverse(site):
    clone, before = site.clone("media", "index"), files_in(site.volume())
    clone.write({"d/media": b"a file", "d/index/inner": b"1"})
    clone.up()
    assert files_in(site.volume()) == before
    assert (clone.up(pruned=PRUNED), clone.is_equal()) == ("", True)


@pytest.mark.parametrize("is_full", [False, True])
def test_set_aside_files_expire_by_age_and_for_room(site, is_full):
    days = {
        it: time.strftime("%Y%m%d-000000", time.gmtime(time.time() - it * 86400)) for it in (29, 32)
    }
    write(
        site.volume().with_name("cloudlet.set-aside"),
        {f"{it}/{age}": b"" for age, it in days.items()},
    )
    free = 9 if is_full else 50
    real = 'exec "$STATE"/../applets/stat "$@"'
    answer = f'case $* in *"%a %b"*) echo {free} 100 4096 ;; *) {real} ;; esac'
    site.wired.phone.program("stat", answer)
    site.write({"d/index": b"two"})
    site.up()
    assert {*site.set_aside()} == {"index", *([] if is_full else ["29"])}


@pytest.fixture
def imported(app):
    app.describe(chosen("import", "./d"))
    app.write({"d/rows": b"r" * 4500, "d/config": b"old"})
    for name in ("rows", "config"):
        os.utime(app.folder / "d" / name, (1000, 1000))
    app.up()
    write(app.volume(), {"rows": b"r" * 5000})
    app.write({"d/config": b"new"})
    return app


def test_the_advice_for_an_edited_import_copies_only_the_edited_file(imported):
    imported.follow(imported.up(), "cp")
    assert files_in(imported.volume()) == {"rows": b"r" * 5000, "config": b"new"}


def test_an_import_that_becomes_a_mirror_asks_before_it_loses_rows(imported):
    imported.describe(chosen("mirror", "./d"))
    assert (
        "1 file written since the copy from ./d (rows)" in imported.attempt(may_ask=True).question
    )
    for _ in range(2):
        assert "keeps 1 file written" in imported.up()
        assert files_in(imported.volume()) == {"rows": b"r" * 5000, "config": b"new"}
    assert (imported.up(pruned=PRUNED), imported.is_equal()) == ("", True)
    assert len(imported.set_aside()["rows"]) == 5000
