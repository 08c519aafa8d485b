"""What makes Pulumi quicker does not change a user's Python or shell."""

import os
import subprocess
import sys

import pytest

from cloudlet.toolchain.environment import difference, speed_variables
from cloudlet.toolchain.layout import current_layout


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
