"""The updates that the tenth release has left unfinished, under today's code."""

import shutil

import pytest

from tests.lab.support import marker_stack, released, versioned_app
from tests.lab.support import sqlite_app as app
from tests.lab.support.harness import ROOT
from tests.lab.support.versioned_app import lock_file, refusals, update

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

IMAGE = versioned_app.new_repository()


@pytest.fixture(scope="module")
def code(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    folder = released.unpack(tmp_path_factory.mktemp("tenth") / "code", released.TENTH)
    app.provide(tmp_path_factory.mktemp("image"))
    stacks = {"notes": app.write_stack(lab, app.release(IMAGE, "1.0", 1))}
    lab.configure(stacks=stacks, lock=str(lock_file(lab)))
    with marker_stack.editing(lab, "ssh") as ssh:
        # Outside of both checkouts, so that both write the same path, as after `git pull`.
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    with released.at_work(folder):
        lab.up().ok()
    app.rows("before")
    app.release(IMAGE, "1.1", 2)
    return folder


def interrupt(lab, code, step):
    with released.at_work(code), versioned_app.update_until(lab, step):
        pass
    assert "the update of notes has not ended" in lab.up().output


def test_one_that_had_stopped_its_stack_for_the_backup_can_be_finished(lab, code):
    interrupt(lab, code, "copying notes")
    update(lab, "notes", "--seconds=1").ok()
    assert (app.rows("between"), app.version()) == (["before", "between"], "1.1")


def test_one_that_had_started_the_new_version_can_be_undone(lab, code):
    app.release(IMAGE, "1.2", 3)
    interrupt(lab, code, "watching notes")
    app.rows("after")
    update(lab, "notes", "--undo", "--yes").ok()
    assert (app.rows(), app.version(), refusals(lab)) == (["before", "between"], "1.1", [])
    lab.pulumi("preview", "--expect-no-changes").ok()
