"""After `kill -9` or a power cut at each step of an update, one more run ends it."""

import pytest

from tests.lab.support import power
from tests.lab.support import versioned_app as app
from tests.lab.support.daily_stack import problems
from tests.lab.support.harness import wait_for
from tests.lab.support.protected_stack import read

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
UNFINISHED = ("update-unfinished", "notes")
# What `update` prints before each step.
STEPS = (
    "stopping notes",
    "copying notes_files",
    "starting the new version",
    "watching notes",
    "putting the old data back into notes_files",
    "starting the old version",
)


@pytest.fixture(scope="module")
def notes(lab):
    image = app.new_repository()
    app.release(image, "1.0", 1)
    stacks = {"notes": app.write_stack(lab, f"{image}:1.0", deploy=app.QUICK)}
    lab.configure(stacks=stacks, lock=str(app.lock_file(lab)))
    lab.up().ok()
    app.write_rows()
    app.release(image, "1.1", 2, dies_after=3)
    return lab


def assert_one_more_run_ends_it(lab):
    assert app.stage(lab)
    done = app.update(lab, "notes", "--yes")
    assert "again, with its old data" in done.output
    app.assert_old_version_with_every_row(lab)


def test_each_run_is_cut_off_one_step_later_with_the_power_of_phone_and_computer(notes):
    for step in STEPS:
        with app.update_until(notes, step):
            power.cut_power([PHONE])
        power.switch_on(PHONE)
        assert wait_for(lambda: "Ready" in read(notes, PHONE, "docker node ls"), 120)
    assert_one_more_run_ends_it(notes)


def test_each_run_is_killed_one_step_later_and_up_starts_nothing_on_half_restored_data(notes):
    for step in STEPS:
        with app.update_until(notes, step):
            pass
        if step.startswith("putting"):
            assert "`make update APP=notes` ends it" in problems(notes)[UNFINISHED]
            printed = notes.pulumi("up", "--refresh", "--yes", "--skip-preview").ok().output
            assert "its services stay stopped" in printed
            assert notes.tasks() == []
    assert_one_more_run_ends_it(notes)
    assert UNFINISHED not in problems(notes)
