"""After a `git pull`, plain `pulumi` still uses the launchers that an older release wrote."""

import subprocess
import sys
from pathlib import Path

import pytest

import cloudlet

pytestmark = pytest.mark.integration


RELEASED_LAUNCHER = (
    "import runpy, sys; root, module = sys.argv[1:3]; del sys.argv[1:3]; sys.path.append(root); "
    "from cloudlet.toolchain.stand_ins import protocol; protocol.without_sdk(); "
    "runpy.run_module(module, run_name='__main__', alter_sys=True)"
)


def test_a_released_launcher_starts_a_module_that_has_the_whole_sdk(tmp_path: Path) -> None:
    (tmp_path / "plugin.py").write_text("import pulumi; print(pulumi.Output.__name__)")
    command = [sys.executable, "-c", RELEASED_LAUNCHER, Path(cloudlet.__file__).parents[1]]
    done = subprocess.run(
        [*command, "plugin"], cwd=tmp_path, capture_output=True, text=True, check=False
    )
    assert (done.stdout, done.stderr) == ("Output\n", "")
