"""After `kill -9` or a power cut at each step of an update, one more `pulumi up` ends it."""

import os

import pytest

from tests.support.lab import power
from tests.support.lab import versioned_app as app
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import wait_for
from tests.support.lab.own_app import PHONE, OwnApp
from tests.support.lab.protected_stack import read
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

CUTS_AT_EACH_STEP = os.environ.get("CLOUDLET_UPDATE_CUTS") == "all"


@pytest.fixture(scope="class")
def notes(own_stack):
    return OwnApp(own_stack, deploy=app.QUICK)


def interrupt(notes, step, *, cut_power=False):
    """Runs `up` until it prints ``step``. Then the computer fails, and perhaps the phone."""
    cut_power = cut_power or CUTS_AT_EACH_STEP
    with app.up_until(notes.lab, step.format(notes.name), delay=0):
        if cut_power:
            power.cut_power([PHONE])
    if cut_power:
        power.switch_on(PHONE)
        assert wait_for(lambda: "Ready" in read(notes.lab, PHONE, "docker node ls"), 120)
    assert notes.stage()


def up(lab):
    done = lab.up()
    print(done.output)
    return done


class TestInterruptedFailure:
    @pytest.mark.parametrize(
        ("step", "cut_power"),
        [
            ("copying {}_files", False),
            ("{}: stopping its services", False),
            ("last changes of {}_files", True),
            ("putting the old data back into {}_data", False),
            ("putting the old data back into {}_files", True),
            ("{}: starting the old version", False),
        ],
    )
    def test_one_more_up_ends_with_the_old_version_and_every_row(self, lab, notes, step, cut_power):
        notes.release("1.1", 2, dies_after=7)
        notes.write("1.1")
        interrupt(notes, step, cut_power=cut_power)
        assert ("update-unfinished", notes.name) in problems(lab)
        assert f"runs {notes.image}:1.0 again" in up(lab).output
        notes.assert_serves("1.0", app.ROWS)
        assert ("update-unfinished", notes.name) not in problems(lab)

    def test_a_version_that_has_run_unwatched_stays_until_its_owner_undoes_it(self, lab, notes):
        interrupt(notes, "{}: watching the new version")
        failed = up(lab)
        assert (bool(failed.status), "so it is not rolled back" in failed.output) == (True, True)
        notes.write("1.0")
        assert notes.goes_back("1.1", "1.0") in up(lab).output
        notes.update("--undo", "--yes").ok()
        notes.assert_serves("1.0", app.ROWS)
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()


class TestInterruptedSuccess:
    @pytest.mark.parametrize(
        ("schema", "step"), [(2, "copying {}_data"), (3, "{}: watching the new version")]
    )
    def test_one_more_up_ends_with_the_new_version_and_every_row(self, lab, notes, schema, step):
        notes.release(tag := f"1.{schema}", schema)
        notes.write(tag)
        interrupt(notes, step)
        up(lab).ok()
        notes.assert_serves(tag, [f"{schema}:ada", f"{schema}:bob"])
        assert len(notes.set_aside()) == 2

    def test_plugins_that_outlive_the_engine_do_not_disturb_the_next_up(self, lab, notes):
        notes.release("1.4", 4, migrates_for=5)
        notes.write("1.4")
        lab.kill_up_when(f"copying {notes.name}_data")
        up(lab).ok()
        notes.assert_serves("1.4", ["4:ada", "4:bob"])

    def test_that_update_can_be_undone(self, notes):
        notes.update("--undo", "--yes").ok()
        notes.assert_serves("1.3", ["3:ada", "3:bob"])

    def test_what_the_new_version_writes_after_a_kill_stays(self, lab, notes):
        notes.release("1.5", 5)
        notes.write("1.5")
        lab.kill_up_when(f"{notes.name}: watching the new version")
        app.await_version("1.5")
        rows = app.rows("zoe")
        up(lab).ok()
        notes.assert_serves("1.5", rows)

    def test_a_stack_that_is_removed_after_a_kill_returns_with_every_row(self, lab, notes):
        notes.release("1.6", 6)
        notes.write("1.6")
        interrupt(notes, "{}: watching the new version")
        app.await_version("1.6")
        rows = app.rows("max")
        change_settings(lab, stacks={})
        up(lab).ok()
        assert notes.stage() is None
        notes.write("1.6")
        up(lab).ok()
        notes.assert_serves("1.6", rows)

    def test_a_restore_ends_the_update(self, lab, notes):
        earlier, rows = notes.set_aside(), app.rows()
        notes.release("1.7", 7)
        notes.write("1.7")
        interrupt(notes, "{}: watching the new version")
        (backup,) = (it for it in notes.set_aside() if it not in earlier and "_data" in it)
        lab.operations("restore", "--volumes", backup, "--yes").ok()
        notes.assert_serves("1.7", [f"7:{row.partition(':')[2]}" for row in rows])
