"""An owner's edits between runs of `up`: from the compose file to the real scripts and fillers."""

import os
import shutil

import pytest

from cloudlet.operations.configuration.add import add
from cloudlet.operations.labs import configured
from cloudlet.program import stack_files
from components.remote.ssh import PhoneError
from components.storage.downgrades import image_records
from components.storage.downgrades.image_history import History, ImageRun
from components.storage.folders import importer, mirror
from tests.support.catalogue_samples import FileLab
from tests.support.compose_app import LARGE, SQLITE, chosen
from tests.support.file_trees import write
from tests.support.mirrored_app import App, files_in, on_phone

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]
SITE = {"d/index": b"one", "d/old/page": b"old", "d/photo": LARGE}


@pytest.fixture
def app(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as made:
        yield made


@pytest.fixture
def site(app):
    app.describe(chosen("mirror", "./d", read_only=True))
    app.write(SITE)
    app.up()
    return app


@pytest.fixture
def moving(app):
    app.describe("./d:/d", "./uploads:/uploads")
    app.write({"d/app.db": SQLITE + LARGE, "uploads/photo": LARGE})
    return app


def test_a_large_site_gets_only_its_edits_and_deletions(site):
    site.write(SITE | {"d/index": b"two", "d/Gr\u00f6\u00dfe $x/-a\\b": b"new"})
    (site.folder / "d/home").symlink_to("index")
    shutil.rmtree(site.folder / "d/old")
    site.up()
    assert site.is_equal()
    assert not (site.volume() / "old").exists()
    assert site.wired.moved < len(LARGE) / 2
    assert (site.up(), site.wired.moved) == ("", 0)
    assert site.set_aside() == {"index": b"one", "old/page": b"old"}


def test_a_file_and_a_folder_can_swap_their_names(site):
    shutil.rmtree(site.folder / "d")
    site.write({"d/index/inner": b"1", "d/old": b"2", "d/photo": LARGE})
    site.up()
    assert site.is_equal()


@pytest.mark.parametrize("has_state", [True, False])
def test_a_mirror_may_grow_and_shrink(app, has_state):
    app.describe("./d:/d")
    for files in ({"d/a": b"1"}, {"d/b": LARGE}, {"d/c": b"3"}, {"d/e": b"4"}):
        shutil.rmtree(app.folder / "d", ignore_errors=True)
        app.write(files)
        if not has_state:
            app.down()
        assert (app.up(), app.is_equal()) == ("", True)


def test_a_missing_folder_deletes_nothing(site):
    before = files_in(site.volume())
    site.describe("./d:/d:ro", {"type": "tmpfs", "target": "/d/cache"})
    shutil.rmtree(site.folder / "d")
    for _ in ("with the state", "without it"):
        site.up()
        assert files_in(site.volume()) == before
        site.down()


def test_a_reverted_edit_repairs_an_interrupted_transfer(site, monkeypatch):
    monkeypatch.setattr(mirror, "BATCH_FILES", 1)
    site.write({"d/index": b"two", "d/new": b"new", "d/z": LARGE * 3})
    assert site.attempt(limit=len(LARGE) * 2).refusal
    assert (site.volume() / "index").read_bytes() == b"two"
    site.delete("d/new", "d/z")
    site.write(SITE)
    site.up()
    assert site.is_equal()


def test_a_written_mirror_loses_nothing_of_its_service(app):
    app.describe(chosen("mirror", "./d"))
    app.write(SITE | {"d/own": b"1", "d/app.db": SQLITE})
    app.up()
    write(app.volume(), {"own": b"service", "upload": b"u"})
    before = files_in(app.volume())
    app.write({"d/index": b"two", "d/own": b"2", "d/app.db": SQLITE + b"x", "d/app.db-wal": b"x"})
    app.delete("d/old/page")
    warnings = app.up()
    assert files_in(app.volume()) == before | {"index": b"two"}
    assert app.set_aside() == {"index": b"one"}
    assert "own, because the service has changed it" in warnings


def test_the_key_changes_the_role_and_the_role_outlasts_the_key(app):
    app.describe(chosen("import", "./d", read_only=True))
    app.write(SITE)
    app.up()
    app.write({"d/index": b"two"})
    app.delete("d/old/page")
    assert "has changed since its import" in app.up()
    app.describe(chosen("mirror", "./d", read_only=True))
    assert "keeps 1 file" in app.up()
    app.up(pruned=["app_dir-d"])
    assert (app.is_equal(), app.set_aside()) == (True, {"index": b"one", "old/page": b"old"})
    app.describe(chosen("import", "./d", read_only=True))
    app.up()
    app.describe("./d:/d")
    app.delete("d/index")
    app.down()
    app.up()
    assert (app.volume() / "index").read_bytes() == b"two"


@pytest.mark.parametrize("tracked", [{}, {"d/config": b"{}"}])
def test_an_added_application_does_not_start_on_a_computer_without_its_data(
    moving, tmp_path, monkeypatch, tracked
):
    lab = FileLab.at(tmp_path)
    monkeypatch.setattr("cloudlet.operations.labs.ROOT", tmp_path)
    add(lab, [moving.folder], "", tmp_path, str, yes=True)
    own = configured(lab)
    moving.plan = lambda: stack_files.load(own, own.stacks["app"], tmp_path, builds=False)
    away = (moving.folder / "d").rename(tmp_path / "away")
    moving.write(tracked)
    assert "remove ./d from the stack's imports" in moving.attempt().refusal
    shutil.copytree(away, moving.folder / "d", dirs_exist_ok=True)
    assert (moving.up(), moving.is_equal()) == ("", True)
    shutil.rmtree(moving.folder / "d")
    moving.down()
    assert moving.up() == ""


def test_a_resumed_import_takes_all_folders_from_the_same_day(moving):
    assert moving.attempt(limit=len(LARGE) * 3 // 2).refusal
    assert not files_in(moving.volume())
    moving.write({"d/app.db": SQLITE + LARGE + b"more rows", "uploads/new": b"1"})
    assert (moving.up(), moving.is_equal(), moving.is_equal("uploads")) == ("", True, True)


def test_an_import_that_no_service_could_use_yet_follows_its_source(moving, monkeypatch):
    def fail(*_):
        raise PhoneError("the wifi is gone")

    with monkeypatch.context() as patch:
        patch.setattr(image_records, "write_folder", fail)
        assert moving.attempt().refusal
    moving.write({"d/app.db": SQLITE + LARGE + b"more rows"})
    assert (moving.up(), moving.is_equal()) == ("", True)


@pytest.mark.parametrize("has_run", [False, True])
def test_half_an_import_of_the_last_release_is_renewed_unless_it_was_used(moving, has_run):
    write(moving.volume().parent, {"_data/app.db": b"old", "cloudlet.imported": b""})
    write(moving.volume("uploads").parent, {"cloudlet.part.import/journal": b""})
    if has_run:
        os.utime(moving.volume().parent / "cloudlet.imported", (5, 5))
    assert ("./d has changed" in moving.up(), moving.is_equal()) == (has_run, not has_run)


def test_each_change_of_an_imported_folder_is_reported_once(moving):
    assert (moving.up(), moving.up()) == ("", "")
    moving.down()
    moving.write({"uploads/new": b"1"})
    assert moving.up().startswith("./uploads has changed since its import")
    assert (moving.up(), moving.is_equal("uploads")) == ("", False)


@pytest.mark.parametrize("has_state", [True, False])
def test_tidying_an_imported_folder_leaves_the_phones_files(app, has_state):
    app.describe("./d:/d")
    app.write({"d/app.db": SQLITE + LARGE, "d/config": b"{}", "d/one": b"1", "d/two": b"2"})
    app.up()
    (app.volume() / "one").unlink()
    before = files_in(app.volume())
    for names in (["d/app.db"], ["d/one", "d/two"]):
        app.delete(*names)
        if not has_state:
            app.down()
        app.up()
        assert files_in(app.volume()) == before
    assert app.plan().data_folders[0].role == "import"


def test_the_version_check_keeps_the_role_in_the_record(site):
    view = image_records.SwarmView(homes={"app_dir-d": ["phone-7"]})
    records = image_records.LabRecords({"phone-7": site.wired.host}, view)
    records.volumes(["app_dir-d"])
    records.store({"app_dir-d": {"app_web": History(runs=(ImageRun(image="web:2"),))}})
    text = image_records.read_text(site.wired.host, "app_dir-d")
    assert "web:2" in text
    assert (site.up(), site.wired.moved) == ("", 0)


def test_an_edit_waits_with_a_warning_while_the_phone_is_down(site, monkeypatch):
    site.write({"d/index": b"two"})
    with monkeypatch.context() as patch:
        patch.setattr(importer.in_swarm, "phones_down", lambda _manager: {"phone-7"})
        assert "edits of ./d wait" in site.up()
    assert (site.up(), site.is_equal()) == ("", True)


def test_a_first_up_that_deployed_nothing_decides_no_role(app, monkeypatch):
    app.describe("./d:/d")
    app.write({"d/config": b"{}"})
    monkeypatch.setattr(App, "fill", lambda *_: None)
    app.up()
    app.down()
    app.write({"d/app.db": SQLITE + LARGE})
    app.up()
    assert (app.plan().data_folders[0].role, app.is_equal()) == ("import", True)


def test_adding_ro_keeps_what_the_service_has_written(app):
    app.describe("./d:/d")
    app.write({"d/users.json": b"1 row", "d/app.conf": b"old"})
    app.up()
    written = {"users.json": b"100 rows", "upload": b"new"}
    write(app.volume(), written)
    (app.volume() / "users.json").chmod(0o600)
    app.describe("./d:/d:ro")
    app.write({"d/app.conf": b"edited"})
    app.up()
    assert files_in(app.volume()) == written | {"app.conf": b"edited"}


def test_adding_ro_keeps_the_rows_of_a_database_until_its_owner_gives_them_up(app):
    app.describe("./d:/d")
    app.write({"d/app.db": SQLITE, "d/main.py": b"old"})
    app.up()
    write(app.volume(), {"app.db": SQLITE + b"100 rows"})
    app.describe("./d:/d:ro")
    app.write({"d/main.py": b"edited"})
    for computer in (app, app, app.clone()):
        computer.last = app.last
        computer.up()
        assert files_in(app.volume()) == {"app.db": SQLITE + b"100 rows", "main.py": b"edited"}
    assert "PRUNE=app_dir-d`" in app.up()
    app.up(pruned={"app_dir-d"})
    assert app.is_equal()


def test_an_edited_read_only_database_arrives_even_if_the_filler_came_first(app):
    app.describe(chosen("mirror", "./d", read_only=True))
    app.write({"d/app.db": SQLITE})
    app.up()
    app.write({"d/app.db": SQLITE + b"edited"})
    app.fill(app.remember(app.plan()))
    assert (app.up(), app.is_equal()) == ("", True)
