"""The role that the plan gives a mounted folder, and who owns its files."""

import os
import shutil
from dataclasses import replace

import pytest

from components.compose import ComposeError
from components.services.specs.fingerprints import spec_digest
from components.state import migration
from components.storage.folders import checksums, last_deployment
from components.storage.folders.app_folder import AppFolder
from tests.support.compose_app import LARGE, ROLLOUT, SQLITE, ComposeApp, chosen


@pytest.fixture
def app(tmp_path):
    return ComposeApp(tmp_path / "app")


def role(spec):
    return spec.data_folders[0].role


@pytest.mark.parametrize(
    ("mount", "keys", "files", "expected"),
    [
        ("./d:/d:ro", {}, {"d/photo": LARGE * 8}, "mirror"),
        ("./d:/d:ro", {}, {"d": LARGE}, "mirror"),
        (".:/app", {"build": "."}, {"photo": LARGE}, "mirror"),
        ("./d:/d", {}, {"d/settings": b"1"}, "mirror"),
        ("./d:/d", {}, {"d/photo.jpg": LARGE}, "mirror"),
        ("./d:/uploads", {}, {"d/0123": LARGE}, "import"),
        ("./d:/d", {}, {"d/index": SQLITE + LARGE}, "import"),
        ("./b/src:/src", {"build": "b"}, {"b/src/a.png": LARGE, "b/src/a.html": b"1"}, "mirror"),
        ("./d:/d:ro", {}, {"d/PG_VERSION": b"16"}, "import"),
        (chosen("mirror", "./d"), {}, {"d/photo": LARGE}, "mirror"),
        (chosen("import", "./d", read_only=True), {}, {"d/settings": b"1"}, "import"),
    ],
)
def test_the_plan_names_the_role_of_a_new_folder(app, mount, keys, files, expected):
    app.describe(mount, **keys)
    app.write(files)
    spec = app.plan()
    assert role(spec) == expected
    assert [it for it in spec.notes if f": {expected}ed " in it and "app_" in it]


@pytest.mark.parametrize(("first", "second"), [(b"1", LARGE), (LARGE, b"1")], ids=["up", "down"])
def test_a_change_of_size_keeps_the_role(app, first, second):
    app.describe("./d:/d")
    app.write({"d/file": first})
    before = app.remember(app.plan())
    app.write({"d/file": second})
    assert role(app.plan()) == role(before)


def test_tidying_an_imported_folder_changes_no_service(app):
    app.describe("./d:/d")
    files = {"d/app.db": SQLITE + LARGE, "d/upload": b"1", "d/config.json": b"{}"}
    app.write(files)
    before = app.remember(app.plan())
    for name in files:
        app.delete(name)
        assert app.remember(app.plan()).services == before.services


@pytest.mark.parametrize("name", ["d/photo", "d"])
def test_a_large_mirror_restarts_its_service_only_for_an_edit(app, name):
    app.describe(chosen("mirror", "./d", read_only=True))
    app.write({name: LARGE})
    before = app.remember(app.plan()).services
    os.utime(app.folder / name, (5, 5))
    assert app.plan().services == before
    shutil.move(app.folder / "d", app.folder / "away")
    assert app.remember(app.plan()).services == before
    app.write({name: LARGE[::-1]})
    assert app.plan().services != before


@pytest.mark.parametrize(
    ("labels", "expected"), [({}, "import"), ({"cloudlet-files.dir-d": "0123abcd"}, "mirror")]
)
def test_a_released_lab_keeps_its_roles(app, labels, expected):
    app.describe("./d:/d:ro")
    app.write({"d/photo": LARGE})
    container = {"Labels": labels, "Mounts": [{"Source": "app_dir-d"}]}
    inputs = {"service": "app_web", "spec": {"TaskTemplate": {"ContainerSpec": container}}}
    app.last = last_deployment.parse(migration.resources([{"type": ROLLOUT, "inputs": inputs}]))
    assert role(app.plan()) == expected


@pytest.mark.parametrize(
    ("mounts", "words"),
    [
        ([chosen("sync", "./d")], "import, mirror or release"),
        ([chosen("mirror", "/srv/d")], "a relative path"),
        ([chosen("mirror", "./d"), chosen("import", "./d") | {"target": "/e"}], "write one role"),
    ],
)
def test_a_wrong_role_is_a_mistake(app, mounts, words):
    app.describe(*mounts)
    with pytest.raises(ComposeError, match=words):
        app.plan()


def test_only_an_edited_file_is_read_again(app, tmp_path, monkeypatch):
    monkeypatch.setattr(checksums, "SETTLED_NANOSECONDS", 0)
    (tmp_path / ".cloudlet").mkdir()
    app.describe(chosen("mirror", "./d", read_only=True))
    app.write({"d/photo": LARGE, "d/page": b"1"})
    app.plan()
    read, inspect = [], checksums._inspect
    monkeypatch.setattr(checksums, "_inspect", lambda it: read.append(it.name) or inspect(it))
    app.write({"d/page": b"22"})
    app.plan()
    assert read == ["page"]


@pytest.mark.parametrize("runs_as_root", [False, True])
def test_roots_files_stay_roots_and_no_service_restarts_for_it(app, monkeypatch, runs_as_root):
    describe, roots = AppFolder._entry, set()

    def entry(disk, path, status):
        is_own = runs_as_root or path not in roots
        return replace(describe(disk, path, status), is_roots=path in roots, is_own=is_own)

    monkeypatch.setattr(AppFolder, "_entry", entry)
    app.describe(chosen("mirror", "./d", read_only=True), "./one:/one")
    app.write({"d/root": b"1", "d/other": b"2", "one": b"3"})
    (app.folder / "one").chmod(0o600)
    before = app.plan().services["web"]
    roots.update(["d/root", "one"])
    spec = app.plan()
    files = spec.data_folders[0].list_files()
    assert (files["root"].owner, files["other"].owner) == ("0:0", "1000:1000")
    assert "' ./root | while" in spec.services["dir-d"].command[3]
    assert (before.configs[0].uid, spec.services["web"].configs[0].uid) == ("1000", "0")
    assert spec_digest(spec.services["web"], []) == spec_digest(before, [])


def test_the_note_on_roots_writable_files_states_their_owner_and_asks_for_no_edit(app, monkeypatch):
    describe = AppFolder._entry
    monkeypatch.setattr(
        AppFolder, "_entry", lambda *given: replace(describe(*given), is_roots=True, is_own=True)
    )
    app.describe("./www:/www")
    app.write({"www/index.html": b"1"})
    (note,) = [note for note in app.plan().notes if "1000" in note]
    assert note.endswith("to the user 1000 on the phones: ./www")
    assert ":ro" not in note
