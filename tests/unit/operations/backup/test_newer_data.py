"""A restored swarm does not start the backup's version on data that a later one has written."""

from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.operations.backup import newer_data
from cloudlet.operations.backup.restore_plan import RestorePlan
from cloudlet.operations.errors import OperationError
from cloudlet.operations.updates import from_backup
from components.images.versions.image_lock import Locked
from components.storage.downgrades import image_records
from components.storage.downgrades.image_history import History, ImageOrigin, ImageRun
from components.storage.downgrades.version_model import VolumeState
from components.storage.volumes.scan_model import Copy, Inventory, StoredHomes, VolumeScan

GROUP = {"stack": "x", "volumes": {"x_data": {}}, "services": {"x_db": []}}
STATE = {
    "deployment": {
        "resources": [
            {"type": "pulumi-python:dynamic/cloudlet:Volumes", "outputs": {"groups": [GROUP]}}
        ]
    }
}


@pytest.fixture
def check(monkeypatch):
    """The backup has app:1, and its swarm comes back on the phone a."""
    old = Locked(image="app:1", digest="sha256:1", platforms=())
    monkeypatch.setattr(from_backup, "versions_in", lambda *_: {"x_web": old})

    def run(home, image="app:2", origin=ImageOrigin.UPDATE, places=()):
        record = {"x_web": History(runs=(ImageRun(image=image, origin=origin),))}
        monkeypatch.setattr(image_records, "read", lambda _: {"x_data": VolumeState(record=record)})
        scan = VolumeScan(
            nodes={},
            inventories={home: Inventory(copies=[Copy(volume="x_data", phone=home)])},
            stored=StoredHomes(homes={"x_data": [home]}),
        )
        backup = SimpleNamespace(state=STATE, phone="a")
        return newer_data.check(backup, Path("f"), RestorePlan(places=places), scan, {home: home})

    return run


def test_the_restore_is_refused_if_the_swarms_own_phone_has_an_updates_data(check):
    with pytest.raises(OperationError, match=r"(?s)start app:1 on x_data.*VOLUMES=x IMAGES=1"):
        check("a")


@pytest.mark.parametrize(("home", "origin"), [("b", ImageOrigin.UPDATE), ("a", ImageOrigin.FILES)])
def test_otherwise_the_question_names_the_service_that_the_restore_stops(check, home, origin):
    (line,) = newer_data.warnings(check(home, origin=origin))
    assert "x_web: the backup would start app:1 on x_data, which app:2" in line


def test_data_of_the_backups_version_or_from_the_backup_is_no_concern(check):
    assert not check("a", image="app:1")
    assert not check("a", places=[(SimpleNamespace(name="x_data"), "a")])
