"""`cp` writes into the store of a protected stack, so the files are on the standby, too."""

import pytest
import yaml
from file_trees import awkward, facts

from tests.lab.support import protected_stack, small_swarm

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

PLAYER = {
    "image": "busybox:1",
    "command": ["sleep", "86400"],
    "init": True,
    "volumes": ["music:/music:ro"],
}


def test_the_files_are_on_the_new_home_after_a_failover(lab, tmp_path):
    lab.environment["CLOUDLET_FAILOVER_TICK"] = "5"
    file = lab.folder / "app.yml"
    file.write_text(yaml.safe_dump({"services": {"player": PLAYER}, "volumes": {"music": {}}}))
    stack = {"file": str(file), "failover": True, "failoverSize": "1g"}
    small_swarm.configure(lab, dict.fromkeys(lab.phones, "manager"), stacks={"app": stack})
    lab.up().ok()
    old = protected_stack.await_standby(lab, stack="app")
    here, back = awkward(tmp_path / "here"), tmp_path / "back"
    assert f"on {old.home}" in lab.operations("cp", str(here), "app_music:/").ok().output
    lab.operations("failover", "app").ok()
    again = lab.operations("cp", str(here), "app_music:/").ok().output
    assert f"copied 0 files with 0 bytes to app_music on {old.standby}" in again
    lab.operations("cp", "app_music:/", str(back)).ok()
    assert facts(back) == facts(here)
