"""An application rewrites its mirrored settings, and its owner edits them, too."""

import pytest
import yaml

from tests.support.advised import advised, arguments
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.versioned_app import VOLUMES

pytestmark = pytest.mark.slow

MOUNT = {"type": "bind", "source": "./config", "target": "/config", "x-cloudlet-role": "mirror"}
WEB = {"image": "busybox:1", "command": ["sleep", "1d"], "init": True, "volumes": [MOUNT]}


def test_up_warns_of_the_edit_until_the_advised_command_has_sent_it(lab, own_stack, tmp_path):
    name, folder = own_stack.name, lab.folder / own_stack.name
    (folder / "config").mkdir(parents=True)
    (folder / "config/settings").write_text("first")
    (folder / "compose.yaml").write_text(yaml.safe_dump({"services": {"web": WEB}}))
    change_settings(lab, stacks={name: {"compose": str(folder / "compose.yaml")}})
    lab.up().ok()

    def settings():
        return lab.operations("exec", f"{name}_web", "cat", "/config/settings").ok().output

    lab.on("phone-1", f"printf rewritten >{VOLUMES}/{name}_dir-config/_data/settings")
    (folder / "config/settings").write_text("mine")
    assert "has not arrived" in lab.up().ok().output
    (advice,) = advised(lab.up().ok().output, "`` sends your version")
    assert settings() == "rewritten"
    backup = str(tmp_path / "backup")
    lab.operations("backup", "--file", backup, "--volumes", name).ok()

    lab.operations(*arguments(f"{advice} YES=1")).ok()
    assert "has not arrived" not in lab.up().ok().output
    assert settings() == "mine"

    lab.operations("restore", backup, "--volumes", name, "--yes").ok()
    assert settings() == "rewritten"
