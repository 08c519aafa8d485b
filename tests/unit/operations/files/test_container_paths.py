"""`cp` names the volume and the path for somebody who writes them as for `docker cp`."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.files import copying, place
from cloudlet.operations.files.arguments import parse
from cloudlet.operations.services import running
from cloudlet.operations.volumes.delete import NoSuchVolumeError
from components.storage.files import on_phone
from tests.support.operations_samples import lab
from tests.support.swarm_answers import service, swarm


def find(_lab, request, _phone):
    if request.volume != "notes_data":
        raise NoSuchVolumeError("no such volume")
    return Mock()


@pytest.mark.parametrize(
    ("source", "meant"),
    [
        ("notes_web:/data/a.txt", "notes_data:/a.txt"),
        ("notes_data:/data/a.txt", "notes_data:/a.txt"),
        ("notes_web:/data", "notes_data:/"),
        ("notes_web:/data/cache/b", "notes_cache:/web/b"),
        ("notes_web:/database", ""),
        ("notes_web:/data/tmp/c", ""),
        ("notes_web:/data/site/c", ""),
        ("notes_data:/b.txt", ""),
    ],
)
def test_a_path_of_the_container_gets_its_place_in_the_volume(monkeypatch, tmp_path, source, meant):
    web = service("notes_web")
    inner = {"Source": "notes_cache", "Target": "/data/cache", "VolumeOptions": {"Subpath": "web"}}
    web["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = [
        {"Type": "volume", "Source": "notes_data", "Target": "/data"},
        {"Type": "volume", **inner},
        {"Type": "tmpfs", "Target": "/data/tmp"},
        {"Type": "volume", "Source": "notes_dir-site.release", "Target": "/data/site"},
    ]
    monkeypatch.setattr(running, "read_from", lambda *_: swarm([web], []))
    monkeypatch.setattr(place, "find", find)
    monkeypatch.setattr(copying, "connect", lambda _: nullcontext())
    monkeypatch.setattr(on_phone, "listing", lambda *_: SimpleNamespace(tree={}))
    request = parse(source, str(tmp_path))
    with pytest.raises(OperationError) as refusal:
        copying.copy_files(lab(tmp_path, {"phone-1": "manager"}), request, "", print, yes=True)
    assert str(refusal.value).partition("; write ")[2] == meant
