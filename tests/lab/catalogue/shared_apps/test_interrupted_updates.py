"""After `kill -9` or a power cut at each step of an update, one more run ends it."""

import os

import pytest

from tests.lab.support import power
from tests.lab.support import versioned_app as app
from tests.lab.support.daily_stack import problems
from tests.lab.support.harness import wait_for
from tests.lab.support.own_app import PHONE, OwnApp
from tests.lab.support.protected_stack import read

pytestmark = pytest.mark.slow

CUTS_AT_EACH_STEP = os.environ.get("CLOUDLET_UPDATE_CUTS") == "all"


@pytest.fixture(scope="class")
def notes(own_stack):
    made = OwnApp(own_stack, deploy=app.QUICK)
    made.release("1.1", 2, dies_after=3)
    return made


def interrupt(notes, step, *, cut_power=False):
    """Runs `update` until it prints ``step``. Then the computer fails, and perhaps the phone."""
    cut_power = cut_power or CUTS_AT_EACH_STEP
    with app.update_until(notes.lab, step, notes.name):
        if cut_power:
            power.cut_power([PHONE])
    if cut_power:
        power.switch_on(PHONE)
        assert wait_for(lambda: "Ready" in read(notes.lab, PHONE, "docker node ls"), 120)
    assert notes.stage()


class TestInterruptedUpdate:
    def test_each_run_of_a_failing_update_gets_one_step_further(self, notes):
        interrupt(notes, f"stopping {notes.name}")
        interrupt(notes, f"copying {notes.name}_data")
        interrupt(notes, f"copying {notes.name}_files", cut_power=True)
        interrupt(notes, "starting the new version")
        interrupt(notes, f"watching {notes.name}")
        interrupt(notes, f"putting the old data back into {notes.name}_data")

    def test_status_names_the_update_and_up_starts_nothing_on_half_restored_data(self, lab, notes):
        advice = problems(lab)["update-unfinished", notes.name]
        assert f"`make update APP={notes.name}` ends it" in advice
        printed = lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok().output
        assert "its services stay stopped" in printed
        assert lab.tasks() == []

    def test_each_run_of_the_rollback_gets_one_step_further(self, notes):
        interrupt(notes, f"putting the old data back into {notes.name}_files", cut_power=True)
        interrupt(notes, "starting the old version")

    def test_one_more_run_ends_with_the_old_version_and_every_row(self, lab, notes):
        assert "again, with its old data" in notes.update("--yes").output
        assert app.version() == "1.0"
        notes.assert_serves("1.0", app.ROWS)
        assert ("update-unfinished", notes.name) not in problems(lab)
