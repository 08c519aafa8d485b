"""The copy of an anonymous volume through this computer, with the real scripts."""

from dataclasses import replace

import pytest

from components.remote.ssh import connect
from components.services.unnamed_data import UnnamedData
from components.storage.volumes import anonymous_volumes, capture
from components.storage.volumes.replacing import VolumeReplacement
from tests.support import ssh_server
from tests.support.file_trees import facts, write
from tests.support.volume_phone import with_volumes
from tests.support.wired_phone import WiredPhone

pytestmark = pytest.mark.integration


def test_the_files_reach_a_volume_on_another_phone(phone, tmp_path, monkeypatch):
    with_volumes(phone, monkeypatch)
    monkeypatch.setattr(capture, "connect", lambda host: connect(host, ssh_server.PASSWORD))
    with WiredPhone(phone).served(tmp_path) as wired:
        source = wired.volume.parents[1] / "anonymous/_data"
        write(source, {"base/rows": b"ada"})
        data = UnnamedData(service="app_db", image="", volume="anonymous", path="/data")
        target = VolumeReplacement(volume="music", stack="app", host=wired.host)
        anonymous_volumes._copy(replace(wired.host, name="phone-8"), data, target, str)
    assert facts(wired.volume) == facts(source)
    assert wired.moved
