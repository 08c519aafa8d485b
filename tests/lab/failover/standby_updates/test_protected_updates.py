"""An update of a stack with failover goes back, and no standby brings migrated data back."""

import pytest

from tests.lab.support import protected_stack, small_swarm
from tests.lab.support import versioned_app as app
from tests.lab.support.harness import wait_for
from tests.lab.support.protected_stack import await_standby, pair

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

# The port is on phone-1, so the stack's volumes may be on the two others.
FORWARDER = {
    "image": "busybox:1",
    "command": "nc -ll -p 8080 -e nc -w 5 web 8080",
    "ports": [f"{app.PORT}:8080"],
    "stop_signal": "SIGKILL",
}
AWAY = {"placement": {"constraints": ["node.labels.cloudlet.phone != phone-1"]}}


@pytest.fixture(scope="module")
def image():
    return app.new_repository()


@pytest.fixture(scope="module")
def notes(lab, image):
    lab.environment["CLOUDLET_FAILOVER_TICK"] = "3"
    app.release(image, "1.0", 1)
    # Failover refuses a folder of the phone, so only the data shows what a version has found.
    web = {"ports": [], "volumes": ["data:/data", "files:/files"], "deploy": app.QUICK | AWAY}
    stack = app.write_stack(lab, f"{image}:1.0", more={"forwarder": FORWARDER}, **web)
    stacks = {"notes": stack | {"failover": True, "failoverSize": "200m"}}
    roles = dict.fromkeys(lab.phones, "manager")
    small_swarm.configure(lab, roles, stacks=stacks, lock=str(app.lock_file(lab)))
    lab.up().ok()
    app.write_rows()
    await_standby(lab, stack="notes")
    return lab


def assert_old_version_has_seen_no_later_data(lab):
    app.assert_old_version_with_every_row(lab)
    home = pair(lab, "notes").home
    assert "refused" not in lab.on(home, f"ls {app.VOLUMES}/notes_data/_data")


def test_a_version_that_dies_after_20_s_goes_back_and_the_standby_has_the_old_data(notes, image):
    app.release(image, "1.1", 2, dies_after=20)
    old = pair(notes, "notes")
    done = app.update(notes, "notes")
    assert "notes_web keeps failing" in done.output
    assert_old_version_has_seen_no_later_data(notes)
    migrated, _ = app.set_aside(notes, old.home)
    assert app.rows_in(notes, old.home, migrated) == ["2:ada", "2:bob"]
    snapshot = "cd /run/cloudlet-failover/notes/store; cat snapshots/$(cat pins/latest)"
    assert notes.on(old.standby, f"{snapshot}/notes_data/_data/rows").split() == app.ROWS


def test_runs_that_are_killed_at_each_step_end_although_the_standby_takes_over(notes, image):
    app.release(image, "1.2", 2, dies_after=3)
    old = pair(notes, "notes")
    for text in ("stopping notes", "copying notes_files", "starting the new", "watching notes"):
        with app.update_until(notes, text):
            pass
    latest = "cd /run/cloudlet-failover/notes/store; cat snapshots/$(cat pins/latest)"
    sent = f"{latest}/notes_data/_data/schema"
    assert wait_for(lambda: protected_stack.read(notes, old.standby, sent) == "2\n", 60)
    with app.update_until(notes, "putting the old data back into notes_data"):
        pass

    # The standby takes over with migrated data, and the copy of the old data is on the dead phone.
    with protected_stack.power_cut(old.home):
        assert wait_for(lambda: pair(notes, "notes").home == old.standby, 120, pause=2)
        assert (
            f"the old data of notes_data is on {old.home}"
            in app.update(notes, "notes", "--yes").output
        )
        assert app.version() is None
    await_standby(notes, [old.home], stack="notes")
    for text in ("waiting until the standby", "starting the old version"):
        with app.update_until(notes, text):
            pass
    assert "again, with its old data" in app.update(notes, "notes").output
    assert pair(notes, "notes").home == old.standby
    assert_old_version_has_seen_no_later_data(notes)
