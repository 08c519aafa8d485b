"""What makes Pulumi quicker does not change a user's Python or shell."""

import os
import subprocess
import sys

import pytest

from cloudlet.pulumi_run.environment import difference, speed_variables
from components.project.folder import SOURCE
from components.project.layout import current_layout


@pytest.mark.integration
def test_python_starts_under_pulumi_as_it_does_elsewhere():
    program = "import atexit, gc, sys; print(gc.get_threshold(), atexit._ncallbacks(), sys.path)"
    usual, ours = (
        subprocess.check_output([sys.executable, "-c", program], env=os.environ | more)
        for more in ({}, speed_variables(current_layout(), os.environ))
    )
    assert ours == usual


def test_the_users_shell_gets_none_of_these_variables():
    assert (
        not speed_variables(current_layout(), {}).items() & difference(current_layout(), {}).items()
    )


UNTIL_DEPLOY = """
import contextlib, gc, runpy, sys
usual = gc.get_threshold()
from cloudlet.program import process
process.prepared = sys.exit
with contextlib.suppress(SystemExit):
    runpy.run_path("lab_template/__main__.py", run_name="__main__")
print(gc.get_threshold() == usual)
"""


@pytest.mark.integration
def test_a_program_keeps_its_garbage_collection_until_it_deploys():
    assert subprocess.check_output([sys.executable, "-c", UNTIL_DEPLOY], cwd=SOURCE) == b"True\n"
