"""The updates that release 0.11.0 has left unfinished, under today's code."""

import pytest

from tests.support.lab import released, small_swarm, versioned_app
from tests.support.lab import sqlite_app as app
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.versioned_app import lock_file, refusals, stage

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

WIKI_PORT = 9000
IMAGE = versioned_app.new_repository()


def notes(lab, tag):
    return {"notes": app.write_stack(lab, f"{IMAGE}:{tag}")}


def wiki(lab, tag):
    keys = {"port": WIKI_PORT, "volumes": ["data:/data"]}
    return {"wiki": app.write_stack(lab, f"{IMAGE}:{tag}", "wiki", **keys)}


def kill_up(lab, stacks, step):
    change_settings(lab, stacks=stacks)
    with versioned_app.up_until(lab, step):
        pass


def test_one_up_ends_them_with_every_row_also_that_of_a_removed_stack(lab, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path / "code", released.TWELFTH)
    app.provide(tmp_path)
    for schema, tag in enumerate(("1.0", "1.1", "1.2"), start=1):
        app.release(IMAGE, tag, schema)
    stacks = notes(lab, "1.0") | wiki(lab, "1.0")
    small_swarm.configure(
        lab, {"phone-1": "manager"}, stacks=stacks, lock=str(lock_file(lab)), backup=False
    )
    with released.at_work(code):
        lab.up().ok()
        app.rows("before", port=WIKI_PORT)
        kill_up(lab, notes(lab, "1.1") | wiki(lab, "1.0"), "notes: watching")
        app.rows("after")
        change_settings(lab, stacks=wiki(lab, "1.0"))
        lab.up().ok()
        kill_up(lab, wiki(lab, "1.1"), "copying wiki")
    assert (stage(lab, "notes"), stage(lab, "wiki")) == ("trying", "copying")
    change_settings(lab, stacks=notes(lab, "1.2") | wiki(lab, "1.1"))
    lab.up().ok()
    assert (app.version(), app.rows()) == ("1.2", ["after"])
    assert (app.version(WIKI_PORT), app.rows(port=WIKI_PORT)) == ("1.1", ["before"])
    assert (stage(lab, "notes"), stage(lab, "wiki"), refusals(lab)) == (None, None, [])
