"""A mistake is one line with the launcher of a Pulumi CLI that is newer than the SDK."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

pytestmark = pytest.mark.integration

# How pulumi-language-python-exec of Pulumi 3.281 to 3.283 handles a program's error.
LAUNCHER = """
import runpy, pulumi
try:
    runpy.run_path(".", run_name="__main__")
except pulumi.runtime.settings._ErrorAlreadyReported:
    pass
except pulumi.RunError as error:
    print(error)
"""


def launch(folder, first_line):
    program = f"{first_line}\nimport pulumi\nraise pulumi.RunError('a mistake')"
    (folder / "__main__.py").write_text(program)
    return subprocess.run(
        [sys.executable, "-c", LAUNCHER],
        cwd=folder,
        env=os.environ | {"PYTHONPATH": str(Path(__file__).parents[3])},
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    ).stdout.splitlines()


@pytest.mark.parametrize(
    "first_line", ["from cloudlet.program import deploy", "from components import Phone"]
)
def test_a_mistake_before_the_first_resource_is_one_line(tmp_path, first_line):
    assert launch(tmp_path, first_line) == ["a mistake"]


def test_a_package_that_hides_the_library_is_one_line(tmp_path):
    (tmp_path / "components.py").touch()
    (line,) = launch(tmp_path, "from cloudlet import Phone")
    assert "hides cloudlet's package" in line
