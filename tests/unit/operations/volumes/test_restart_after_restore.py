"""A restore deletes the old files only when no task has them open."""

from contextlib import nullcontext
from types import SimpleNamespace

from cloudlet.operations.volumes import volume_restore
from cloudlet.operations.volumes.mounted import VolumeInventory
from components.services.convergence import Progress

SERVICE = {
    "ID": "s",
    "Spec": {"Name": "notes_pad"},
    "ServiceStatus": {"RunningTasks": 1, "DesiredTasks": 1},
}
NODES = [{"ID": state, "Status": {"State": state}} for state in ("ready", "down")]


def task(name, state, node="ready"):
    return {"ID": name, "ServiceID": "s", "NodeID": node, "Status": {"State": state}}


def test_restore_waits_for_a_task_that_started_after_the_restore_began(monkeypatch):
    """A backup restarts Docker on a single manager, so its tasks start again seconds later."""
    dead = task("on a dead phone", "running", "down")
    moments = [
        [dead, task("old", "running")],
        [dead, task("old", "shutdown"), task("new", "starting")],
        [dead, task("old", "shutdown"), task("new", "running")],
    ]

    def get(path, **_):
        return {"/tasks": moments[0], "/services": [SERVICE], "/nodes": NODES}[path]

    def wait_until(done, _seconds, every):
        while not done():
            moments.pop(0)
        return True

    manager = SimpleNamespace(get=get)
    monkeypatch.setattr(volume_restore, "any_manager", lambda *_: nullcontext(manager))
    restarted = []
    monkeypatch.setattr(volume_restore, "update_spec", lambda _, path, __: restarted.append(path))
    monkeypatch.setattr(
        volume_restore,
        "progress_of",
        lambda _, name: Progress(running=1, desired=1, updating=False, ended=name == "notes_setup"),
    )
    monkeypatch.setattr(volume_restore, "wait_until", wait_until)
    found = VolumeInventory(
        held=(),
        used={"notes_data": SimpleNamespace(services=["notes_pad", "notes_setup"])},
        silent={},
    )
    lab = SimpleNamespace(managers=(), swarm_id="")
    volume_restore.restart_services_of(lab, found, {"notes_data"}, print)
    assert len(moments) == 1
    assert restarted == ["/services/notes_pad"]
