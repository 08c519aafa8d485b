"""A project for the real Pulumi, whose program needs no phone."""

import os
import shlex
import shutil
import subprocess
import sys

from cloudlet.project import TEMPLATE
from tests.support.lab import released
from tests.support.lab.harness import ROOT, SECONDS, Run

PROGRAM = """
import os, pulumi
if command := os.environ.get("MEANWHILE"):
    assert not os.system(command)
pulumi.export("kept", pulumi.Output.secret("in the state"))
"""
# Without this setting, commands take the project for one with its own program.
LAB = "config:\n  cloudlet:ssh: {user: cloudlet}\n"
UP = "cloudlet pulumi up --yes --skip-preview --stack school"


def shell(folder, lines, **variables):
    """Runs a user's shell lines, with only these variables for Pulumi."""
    command = f'cloudlet() {{ {shlex.quote(sys.executable)} -m cloudlet "$@"; }}\n{lines}'
    done = subprocess.run(
        ["sh", "-ec", command],
        cwd=folder,
        env={key: it for key, it in os.environ.items() if "PULUMI" not in key} | variables,
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        timeout=SECONDS,
        start_new_session=True,
        check=False,
    )
    return Run(status=done.returncode, output=done.stdout, seconds=0)


class SmallProject:
    """Has the lab school, whose passphrase is `old`."""

    def __init__(self, folder, lab=LAB):
        self.folder, self.file = folder, folder / "Pulumi.school.yaml"
        released.lend_pulumi(folder)
        self.file.write_text(lab)
        shutil.copy(TEMPLATE / "Pulumi.yaml", folder)
        (folder / "__main__.py").write_text(PROGRAM)
        self.variables = {"PYTHONPATH": str(ROOT), "STACK": "school"}

    def run(self, lines, passphrase="old", **variables):
        own = self.variables | {"PULUMI_CONFIG_PASSPHRASE": passphrase} | variables
        return shell(self.folder, lines, **own)

    def opens_with(self, passphrase):
        """Returns whether the secret TOKEN and the state can be decrypted."""
        both = "cloudlet secret get TOKEN; cloudlet pulumi stack output --show-secrets -s school"
        return "in the state" in self.run(both, passphrase).output
