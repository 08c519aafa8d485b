"""A program imports the library from ``cloudlet``, beside a folder ``components`` of its own."""

import os
import subprocess
import sys

import pytest

import cloudlet
import components
from components.project.folder import SOURCE


def test_cloudlet_has_each_class_of_the_library():
    for name in components.__all__:
        assert getattr(cloudlet, name) is getattr(components, name)


def run(folder, program, *modules):
    (folder / "components").mkdir()
    for name in ("dial", *modules):
        (folder / f"components/{name}.py").write_text("NAME = 'mine'")
    environment = os.environ | {"PYTHONPATH": str(SOURCE)}
    command = [sys.executable, "-c", program]
    return subprocess.run(
        command, cwd=folder, env=environment, capture_output=True, text=True, check=False
    )


@pytest.mark.integration
def test_a_projects_own_component_is_imported_beside_the_library(tmp_path):
    done = run(tmp_path, "from components import site, run; print(site.NAME)", "site")
    assert (done.stdout, done.stderr) == ("mine\n", "")


@pytest.mark.integration
@pytest.mark.parametrize("module", ["__init__", "swarm", "wifi"])
def test_a_file_that_collides_with_the_library_is_named_in_one_line(tmp_path, module):
    (line,) = run(tmp_path, "import cloudlet, components", module).stderr.splitlines()
    assert f"components/{module}.py" in line
    assert "rename" in line
