"""`cp` uses the data that serves: none while the home is off, and the restored data afterwards."""

import pytest
from file_trees import awkward, facts, write

from tests.lab.support import volume_data

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

HOME = "phone-2"
PLAYER = {
    "image": "busybox:1",
    "command": ["sleep", "86400"],
    "stop_grace_period": "1s",
    "volumes": ["music:/music:ro"],
    "deploy": {"placement": {"constraints": ["node.role == worker"]}},
}


@pytest.fixture(scope="module")
def music(lab, tmp_path_factory):
    volume_data.configure(lab, {"player": PLAYER}, {"phone-1": "manager", HOME: "worker"})
    lab.up().ok()
    folder = awkward(tmp_path_factory.mktemp("music"))
    lab.operations("cp", str(folder), "app_music:/").ok()
    return folder


def test_after_a_restore_only_the_lost_file_travels_and_the_service_sees_it(lab, music, tmp_path):
    file = str(tmp_path / "backup")
    lab.operations("backup", "--file", file, "--yes").ok()
    write(music, {"later": b"after the backup"})
    lab.operations("cp", str(music), "app_music:/").ok()
    lab.operations("restore", file, "--volumes", "app", "--yes").ok()
    assert "copied 1 file " in lab.operations("cp", str(music), "app_music:/").ok().output
    assert lab.operations("exec", "player", "cat", "/music/later").ok().output == "after the backup"


def test_nothing_is_copied_while_the_home_is_off(lab, music, tmp_path):
    lab.lab("kill", HOME).ok()
    for words in ((str(music), "app_music:/"), ("app_music:/", str(tmp_path))):
        refused = lab.operations("cp", *words)
        assert refused.status == 1, refused.output
        assert f"app_music is on {HOME}" in refused.output
    assert volume_data.holders(lab, "app_music", ["phone-1"]) == []
    assert facts(tmp_path) == {}
