"""After a failed rollout, a writable folder has its old code, and all of its data."""

import json

import pytest

from components.storage.folders import importer, last_deployment, mirror_undo
from tests.support.compose_app import LARGE, SQLITE, chosen
from tests.support.mirrored_app import files_in, on_phone

pytestmark = [pytest.mark.integration, pytest.mark.parametrize("phone", ["busybox"], indirect=True)]


@pytest.mark.parametrize("logo", [b"1", LARGE], ids=["small", "large"])
def test_the_old_code_returns_and_the_next_up_goes_on(phone, tmp_path, monkeypatch, logo):
    with on_phone(phone, tmp_path, monkeypatch) as app:
        monkeypatch.setattr(mirror_undo, "connect", importer.connect)
        app.describe(chosen("mirror", "./d"))
        app.write({"d/main.py": b"good", "d/lib/old.py": b"1", "d/logo.png": logo})
        app.up()
        (app.volume() / "rows").write_bytes(b"ada")
        before, last = files_in(app.volume()), app.last
        app.write({"d/main.py": b"typo", "d/broken.conf": b"x", "d/new.jpg": b"photo"})
        app.delete("d/lib/old.py")
        app.up()
        storage = json.dumps(last_deployment.storage_of(app.deployed, "web", {}, app.edits))
        (line,) = mirror_undo.undo(json.loads(storage), {"phone-7": app.wired.host})
        assert "has its old code" in line
        app.fill(app.deployed)
        assert files_in(app.volume()) == before | {"new.jpg": b"photo"}
        app.last = last
        app.write({"d/main.py": b"mended"})
        assert app.up() == ""
        assert files_in(app.volume()) == files_in(app.folder / "d") | {"rows": b"ada"}


@pytest.fixture
def app(phone, tmp_path, monkeypatch):
    with on_phone(phone, tmp_path, monkeypatch) as made:
        monkeypatch.setattr(mirror_undo, "connect", importer.connect)
        made.describe(chosen("mirror", "./d"))
        yield made


def undo(app):
    storage = json.dumps(last_deployment.storage_of(app.deployed, "web", {}, app.edits))
    (line,) = mirror_undo.undo(json.loads(storage), {"phone-7": app.wired.host})
    return line


@pytest.mark.parametrize("read_only", [False, True])
def test_a_file_whose_mode_alone_has_changed_survives_the_undo(app, read_only):
    app.describe(chosen("mirror", "./d", read_only=read_only))
    app.write({"d/main.py": b"good", "d/run.sh": b"run", "d/logo.png": LARGE})
    app.up()
    before = files_in(app.volume())
    (app.folder / "d/run.sh").chmod(0o755)
    app.write({"d/main.py": b"typo"})
    app.up()
    undo(app)
    assert files_in(app.volume()) == before


def test_a_file_that_the_edit_has_made_unreadable_gets_its_mode_back(app):
    app.describe(chosen("mirror", "./d", read_only=True))
    app.write({"d/main.py": b"good"})
    app.up()
    (app.folder / "d/main.py").chmod(0o600)
    app.up()
    undo(app)
    assert (app.volume() / "main.py").stat().st_mode & 0o777 == 0o644


def test_new_files_that_stay_beside_a_database_are_named(app):
    app.write({"d/main.py": b"good"})
    app.up()
    app.write({"d/broken.conf": b"x", "d/app.db": SQLITE})
    app.up()
    line = undo(app)
    assert "broken.conf" in line
    assert "main.py" not in line
    assert "has its old code" not in line


@pytest.mark.parametrize("name", ["old.conf", "new.conf"])
def test_an_edited_file_that_the_service_has_rewritten_since_is_named(app, name):
    app.write({"d/old.conf": b"good"})
    app.up()
    app.write({f"d/{name}": b"typo"})
    app.up()
    (app.volume() / name).write_bytes(b"typo, and more")
    assert f"{name}, because the service has changed it" in undo(app)
