"""Renames a lab, because `cloudlet up` and `down` in the lab dev start and remove its phones."""

import shutil
import subprocess

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.lab.harness import ROOT


def give(lab, stack):
    lab.stack = stack
    # Pulumi writes a file for a new stack beside the project's, which must not be in the checkout.
    shutil.copy(ROOT / "Pulumi.yaml", lab.folder)
    init = ["pulumi", "stack", "init", stack, "--no-select", "--cwd", lab.folder]
    subprocess.run(init, env=pulumi_environment(current_layout(), lab.environment), check=True)
