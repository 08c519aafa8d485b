"""After an update of `latest`, the owner edits tags and names, adds a stack, and then undoes it."""

import json

import pytest

from tests.support.lab import versioned_app as app
from tests.support.lab.own_app import PHONE, OwnApp
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

MIGRATED = ["3:ada", "3:bob", "3:later"]


def write_second_stack(lab, notes, image):
    job = {"image": image, "entrypoint": ["sleep", "1d"], "init": True, "volumes": ["data:/data"]}
    volume = {"external": True, "name": f"{notes.name}_data"}
    file = lab.folder / "second.yml"
    file.write_text(json.dumps({"services": {"job": job}, "volumes": {"data": volume}}))
    change_settings(lab, stacks={**lab.value("stacks"), "second": {"file": str(file)}})


@pytest.mark.promise("version-order")
def test_older_versions_are_refused_and_undo_can_be_cancelled_and_finds_its_service(lab, own_stack):
    notes = OwnApp(own_stack)
    notes.release("1.1", 2)
    notes.release("latest", 3, version="1.2")
    notes.write("latest")
    assert "cannot tell" not in notes.update("--yes", "--seconds=1").ok().output
    assert app.rows("later") == MIGRATED

    notes.write("1.1")
    write_second_stack(lab, notes, f"{notes.image}:1.0")
    refused = lab.up()
    assert notes.goes_back("latest", "1.1") in refused.output
    assert f"second_job: {notes.image}:latest → {notes.image}:1.0 goes back" in refused.output
    assert (bool(refused.status), app.version()) == (True, "1.2")

    notes.write("latest", "site")
    write_second_stack(lab, notes, "busybox:1")
    lab.up().ok()
    before = notes.set_aside()
    with app.update_until(lab, "putting the old data back", notes.name, "--undo", delay=0):
        pass
    assert "is cancelled" in notes.update("--keep", "--yes").ok().output
    notes.assert_serves("1.2", MIGRATED)
    assert notes.set_aside() == before

    assert "This also restarts second_job" in notes.update("--undo", "--yes").ok().output
    notes.assert_serves("1.0", app.ROWS)
    data, _files = sorted({*notes.set_aside()} - {*before})
    assert app.rows_in(lab, PHONE, data) == MIGRATED
    read = "docker exec $(docker ps -q -f name=second_job) cat /data/rows"
    assert lab.on(PHONE, read).split() == app.ROWS


def test_a_stopped_application_is_updated_with_a_backup_that_undo_restores(lab, own_stack):
    notes = OwnApp(own_stack)
    notes.release("1.1", 3)
    lab.operations("stop", notes.name).ok()
    notes.write("1.1", stopped=True)
    notes.update("--yes", "--seconds=1").ok()
    assert "stopped" not in lab.value("stacks")[notes.name]
    assert app.rows("later") == MIGRATED

    # What a rename leaves on a computer that lacks the state.
    label, former = f"com.docker.stack.namespace={notes.name}", f"{notes.name}_former"
    image = "docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}'"
    options = f"-d --no-resolve-image --replicas 0 --label {label} --name {former}"
    lab.on(PHONE, f"docker service create {options} $({image} {notes.name}_web)")
    lab.operations("stop", notes.name).ok()
    notes.update("--undo", "--yes").ok()
    lab.on(PHONE, f"docker service rm {former}")
    notes.assert_serves("1.0", app.ROWS)
