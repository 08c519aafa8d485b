"""The updates that the tenth release has left unfinished, under today's code."""

import shutil

import pytest

from tests.support.lab import marker_stack, released, versioned_app
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import ROOT
from tests.support.lab.versioned_app import lock_file, refusals, update

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

WIKI_PORT = 9000
IMAGE = versioned_app.new_repository()


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    """The update of notes was killed while the new version served, that of wiki in its backup."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("tenth") / "code", released.TENTH)
    app.provide(tmp_path_factory.mktemp("image"))
    first = app.release(IMAGE, "1.0", 1)
    stacks = {
        "notes": app.write_stack(lab, first),
        "wiki": app.write_stack(lab, first, "wiki", port=WIKI_PORT, volumes=["data:/data"]),
    }
    lab.configure(stacks=stacks, lock=str(lock_file(lab)))
    with marker_stack.editing(lab, "ssh") as ssh:
        # Outside of both checkouts, so that both write the same path, as after `git pull`.
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    with released.at_work(code):
        lab.up().ok()
        app.rows("before")
        app.rows("before", port=WIKI_PORT)
        app.release(IMAGE, "1.1", 2)
        for stack, step in (("notes", "watching notes"), ("wiki", "copying wiki")):
            with versioned_app.update_until(lab, step, stack):
                pass
    app.rows("after")
    return lab


def test_up_names_the_command_that_ends_each(old):
    printed = old.up().output
    assert [
        it for it in ("notes", "wiki") if f"`make update APP={it}` ends it" not in printed
    ] == []


def test_one_that_had_started_the_new_version_can_be_undone(old):
    update(old, "notes", "--undo", "--yes").ok()
    assert (app.rows(), app.version(), refusals(old)) == (["before"], "1.0", [])


def test_one_that_had_stopped_its_stack_for_the_backup_can_be_finished(old):
    update(old, "wiki", "--seconds=1").ok()
    assert (app.rows(port=WIKI_PORT), app.version(WIKI_PORT)) == (["before"], "1.1")
    old.pulumi("preview", "--expect-no-changes").ok()
