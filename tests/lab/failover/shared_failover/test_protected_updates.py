"""A failed new tag of a stack with failover is rolled back, although `pulumi up` is killed and the
primary phone dies. No standby brings migrated data back."""

from types import SimpleNamespace

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.daily_stack import becomes_well
from tests.support.lab.failover_lab import PROTECTED, only_on, set_aside
from tests.support.lab.marker_stack import (
    WORKER,
    await_standby,
    in_snapshot,
    record,
    switched_off,
    until,
)
from tests.support.lab.protected_stack import read
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

# The port is on phone-1, so the stack's volumes may be on other phones.
FORWARDER = {
    "image": "busybox:1",
    "command": "nc -ll -p 8080 -e nc -w 5 web 8080",
    "ports": [f"{app.PORT}:8080"],
    "stop_signal": "SIGKILL",
}
WEB = {
    "ports": [],
    # Failover refuses a folder of the phone, so only the data shows what a version has found.
    "volumes": ["data:/data", "files:/files"],
    "deploy": app.QUICK | {"placement": {"constraints": only_on("phone-2", WORKER)}},
}


@pytest.fixture(scope="class")
def notes(lab, own_stack):
    """Version 1.0 runs with its rows. Version 1.1 migrates them, and then dies."""
    name, image = own_stack.name, app.new_repository()
    app.release(image, "1.0", 1)
    stack = app.write_stack(lab, f"{image}:1.0", name, {"forwarder": FORWARDER}, **WEB)
    stacks = lab.value("stacks") | {name: stack | PROTECTED}
    change_settings(lab, stacks=stacks, lock=str(app.lock_file(lab)))
    lab.up().ok()
    app.write_rows()
    app.release(image, "1.1", 2, dies_after=7)
    app.write_stack(lab, f"{image}:1.1", name, {"forwarder": FORWARDER}, **WEB)
    return SimpleNamespace(name=name, image=image, old=await_standby(lab, name))


def kill_up_at(lab, text):
    with app.up_until(lab, text):
        pass


@pytest.mark.promise("after-failover")
class TestThePrimaryDiesDuringARollback:
    def test_the_standby_gets_the_data_that_the_new_version_has_migrated(self, lab, notes):
        kill_up_at(lab, f"{notes.name}: watching")
        schema = f"cat {in_snapshot(notes.name)}/schema"
        until(lab, lambda: read(lab, notes.old.standby, schema) == "2\n", stack=notes.name)

    def test_the_owner_begins_to_undo_the_failing_version(self, lab, notes):
        step = f"putting the old data back into {notes.name}_data"
        with app.update_until(lab, step, notes.name, "--undo"):
            pass
        assert app.stage(lab, notes.name) == "restoring"

    def test_no_version_starts_while_the_old_data_is_on_the_dead_phone(self, lab, notes):
        name, old = notes.name, notes.old
        # On a busy computer, the primary drops its standby for a while, and then none takes over.
        assert await_standby(lab, name)[1:3] == (old.home, old.standby)
        with switched_off(lab, old.home):
            until(lab, lambda: record(lab, name).home == old.standby, stack=name)
            printed = lab.up().output
            assert f"the old data of {name}_data is on {old.home}" in printed
            assert app.version() is None

    def test_the_old_version_serves_every_row_on_the_new_primary(self, lab, notes):
        name, old = notes.name, notes.old
        assert await_standby(lab, name)[1:3] == (old.standby, old.home)
        kill_up_at(lab, "waiting until the standby")
        assert "again, with its data from before the update" in lab.up().output
        assert record(lab, name).home == old.standby
        assert (app.stage(lab, name), app.version(), app.rows()) == (None, "1.0", app.ROWS)
        assert "refused" not in lab.on(old.standby, f"ls {app.VOLUMES}/{name}_data/_data")

    def test_the_migrated_data_is_set_aside_and_the_standby_has_the_old_data(self, lab, notes):
        now = record(lab, notes.name)
        copies = set_aside(lab, now.home, f"{notes.name}_data")
        assert ["2:ada", "2:bob"] in [app.rows_in(lab, now.home, copy) for copy in copies]
        assert lab.on(now.standby, f"cat {in_snapshot(notes.name)}/rows").split() == app.ROWS

    def test_the_lab_is_healthy_once_the_edit_is_taken_back(self, lab, notes):
        app.write_stack(lab, f"{notes.image}:1.0", notes.name, {"forwarder": FORWARDER}, **WEB)
        lab.up().ok()
        becomes_well(lab)
