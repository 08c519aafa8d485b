"""No route starts an old version on migrated data unasked, and the advice of each stop works.

The tests are one story: each begins with the version and the rows that the last one has left.
"""

import json
import re
import shutil

import pytest

from tests.support.lab import sqlite_app as app
from tests.support.lab import versioned_app
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import wait_for
from tests.support.lab.next_steps import assert_serves, follow
from tests.support.lab.versioned_app import lock_file, stage, update

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

PHONE = "phone-1"
IMAGE = versioned_app.new_repository()


def write(lab, tag, source="data", **others):
    stacks = {"notes": app.write_stack(lab, f"{IMAGE}:{tag}", source=source)}
    for name, service in others.items():
        file = lab.folder / f"{name}.yml"
        file.write_text(json.dumps({"services": {"web": service}}))
        stacks[name] = {"file": str(file)}
    lab.configure(stacks=stacks, lock=str(lock_file(lab)))


def stopped(done, newer, older):
    """The output of a command that has refused the downgrade."""
    print(done.output)
    assert done.status
    assert done.output.count(f"notes_web: {IMAGE}:{newer} → {IMAGE}:{older} goes back") == 1
    assert "may have migrated the data in notes_data" in done.output
    assert "hook" not in done.output
    assert "Traceback" not in done.output
    return done.output


@pytest.fixture(scope="module")
def notes(lab, tmp_path_factory):
    app.provide(tmp_path_factory.mktemp("image"))
    app.release(IMAGE, "1.0", 1)
    write(lab, "1.0")
    lab.up().ok()
    app.rows("ada")
    app.release(IMAGE, "1.1", 2)
    update(lab, "notes", "--yes", "--seconds=1").ok()
    app.rows("bob")
    return lab


def test_an_empty_lock_file_stops_only_this_stack_and_keep_restarts_nothing(notes):
    (task,) = notes.tasks()
    lock_file(notes).write_text("")
    write(
        notes, "1.0", other={"image": f"{IMAGE}:1.0", "entrypoint": ["sleep", "1d"], "init": True}
    )
    assert f"{IMAGE}:1.1 → {IMAGE}:1.0 goes back" in notes.pulumi("preview").ok().output
    output = stopped(notes.up(), "1.1", "1.0")
    assert len(notes.tasks()) == 2
    stopped(update(notes, "notes", "--yes"), "1.1", "1.0")
    write(notes, "1.0")
    follow(notes, output, "To keep")
    # Only this removes the other stack.
    notes.up().ok()
    assert notes.tasks() == [task]
    assert_serves(notes, "1.1", ["ada", "bob"])


def test_after_git_revert_of_a_second_update_undo_takes_back_just_that_one(notes):
    committed = lock_file(notes).read_text()
    app.release(IMAGE, "1.2", 3)
    update(notes, "notes", "--yes", "--seconds=1").ok()
    app.rows("set-aside")
    lock_file(notes).write_text(committed)
    follow(notes, stopped(notes.up(), "1.2", "1.1"), "To go back")
    assert_serves(notes, "1.1", ["ada", "bob"])


def test_a_second_computer_without_state_and_lock_file_can_keep_the_update(notes):
    tasks = notes.tasks()
    shutil.rmtree(notes.folder / "state" / ".pulumi")
    lock_file(notes).unlink()
    follow(notes, stopped(notes.up(), "1.1", "1.0"), "To keep")
    assert notes.tasks() == tasks
    assert_serves(notes, "1.1", ["ada", "bob"])


def test_an_interrupted_update_that_has_served_stays_and_ignores_a_different_stack(notes):
    with versioned_app.update_until(notes, "watching the new version"):
        pass
    app.rows("eve")
    assert stage(notes) == "trying"
    write(notes, "1.0", absent={"image": f"{IMAGE}:no-such-tag"})
    done = update(notes, "notes", "--seconds=1").ok()
    assert "The edits of absent wait" in done.output
    assert stage(notes) is None
    assert_serves(notes, "1.2", ["ada", "bob", "eve"])


def test_a_renamed_volume_is_in_the_plan_and_up_holds_it_back(notes):
    write(notes, "1.0", source="db")
    assert "leaves its data in notes_data" in notes.pulumi("preview").ok().output
    assert "has left notes_data since" in update(notes, "notes", "--undo", "--yes").output
    refused = notes.up()
    assert (bool(refused.status), "starts on the empty volume notes_db" in refused.output) == (
        True,
        True,
    )
    assert_serves(notes, "1.2", ["ada", "bob", "eve"])

    file = notes.folder / "notes" / "compose.yml"
    named = {"db": {"name": re.search("`name: (.*?)`", refused.output)[1]}}
    file.write_text(json.dumps(json.loads(file.read_text()) | {"volumes": named}))
    assert "starts on the empty volume" not in notes.up().ok().output
    assert_serves(notes, "1.2", ["ada", "bob", "eve"])


def install_by_hand(lab, tag, schema):
    image = app.release(IMAGE, tag, schema)
    lab.on(PHONE, f"docker service update -d --no-resolve-image --image {image} notes_web")
    assert wait_for(lambda: app.version() == tag, 90)


def test_refresh_up_takes_an_image_from_portainer_back_only_by_force(notes):
    install_by_hand(notes, "1.3", 3)
    assert f"runs {IMAGE}:1.3" in problems(notes)["service-image-changed", "notes_web"]
    output = stopped(notes.pulumi("up", "--refresh", "--yes", "--skip-preview"), "1.3", "1.2")
    assert_serves(notes, "1.3", ["ada", "bob", "eve"])
    follow(notes, output, "To start")
    assert_serves(notes, "1.2", ["ada", "bob", "eve"])


def test_an_image_from_portainer_is_still_known_after_down(notes):
    install_by_hand(notes, "1.4", 4)
    notes.destroy().ok()
    follow(notes, stopped(notes.up(), "1.4", "1.2"), "To keep")
    assert_serves(notes, "1.4", ["ada", "bob", "eve"])
    assert ("service-image-changed", "notes_web") not in problems(notes)
