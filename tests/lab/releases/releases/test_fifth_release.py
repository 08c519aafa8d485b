"""A lab of the fifth release under today's code: its backup, and two updates, one interrupted."""

import shutil

import pytest

from tests.support.lab import marker_stack, released, versioned_app
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import ROOT
from tests.support.lab.versioned_app import lock_file, refusals, stage, update

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
WIKI_PORT = 9000
IMAGE = versioned_app.new_repository()


def containers(lab):
    """The names of the tasks, except those of the stack with a filled folder."""
    names = lab.on(PHONE, "docker ps --format '{{.Names}}'").split()
    return sorted(name for name in names if not name.startswith("site_"))


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    """The update of wiki has ended. That of notes was killed while the new version served."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("fifth") / "code", released.FIFTH)
    app.provide(tmp_path_factory.mktemp("image"))
    first = app.release(IMAGE, "1.0", 1)
    (lab.folder / "site" / "data").mkdir(parents=True)
    (lab.folder / "site" / "data" / "settings.ini").write_text("[site]\n")
    stacks = {
        "notes": app.write_stack(lab, first),
        "wiki": app.write_stack(lab, first, "wiki", port=WIKI_PORT, volumes=["data:/data"]),
        "site": app.write_stack(lab, first, "site", "./data", ports=[]),
    }
    lab.configure(stacks=stacks, lock=str(lock_file(lab)))
    with marker_stack.editing(lab, "ssh") as ssh:
        # Outside of both checkouts, so that both write the same path, as after `git pull`.
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    with released.at_work(code):
        lab.up().ok()
        app.rows("before", port=WIKI_PORT)
        app.rows("before")
        lab.operations("backup", "--file", str(lab.folder / "backup"), "--yes").ok()
        # That backup has stopped the only manager's Docker.
        assert app.rows() == app.rows(port=WIKI_PORT) == ["before"]
        app.release(IMAGE, "1.1", 2)
        update(lab, "wiki", "--yes", "--seconds=1").ok()
        with versioned_app.update_until(lab, "watching notes"):
            pass
    app.rows("after", port=WIKI_PORT)
    app.rows("after")
    assert not lab.on(PHONE, f"find {versioned_app.VOLUMES} -name cloudlet.images")
    return lab


def test_its_interrupted_update_resumes_and_only_a_filled_folder_restarts_once(old):
    before = containers(old)
    assert "stage: trying" in lock_file(old).read_text()
    assert "has failed" not in update(old, "notes", "--seconds=1").ok().output
    assert stage(old) is None
    # The other stacks are still as the old release has deployed them.
    old.up().ok()
    assert containers(old) == before
    assert "stage: trying" not in lock_file(old).read_text()
    assert (app.rows(), app.version()) == (["before", "after"], "1.1")
    old.pulumi("preview", "--expect-no-changes").ok()


def test_its_finished_update_can_be_undone(old):
    update(old, "wiki", "--undo", "--yes").ok()
    assert (app.rows(port=WIKI_PORT), app.version(WIKI_PORT)) == (["before"], "1.0")


def test_its_update_no_longer_depends_on_the_lock_file(old):
    lock_file(old).unlink()
    done = old.up()
    assert done.status
    assert "make update APP=notes UNDO=1" in done.output
    update(old, "notes", "--undo", "--yes").ok()
    assert (app.rows(), app.version(), refusals(old)) == (["before"], "1.0", [])


def test_its_backup_comes_back_on_a_blank_phone(old):
    old.lab("replace", PHONE).ok()
    shutil.rmtree(old.folder / "state" / ".pulumi")
    old.operations("restore", str(old.folder / "backup"), "--yes").ok()
    old.up().ok()
    assert app.rows() == app.rows(port=WIKI_PORT) == ["before"]
