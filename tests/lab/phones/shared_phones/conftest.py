"""Four phones, one of each kind, with their swarm, two admins and no stack."""

import shutil
import subprocess

from cloudlet.pulumi_run.environment import pulumi_environment
from components.project.layout import current_layout
from tests.support.keys import private_key, public_key
from tests.support.lab.harness import ROOT
from tests.support.lab.shared_lab import shared
from tests.support.lab.small_disks import ensure_small_disks


def up_with_plain_pulumi(lab):
    """Keeps what this run printed and logged, because tests of the first `up` read it."""
    lab.pulumi("stack", "export").ok()
    variables = {"CLOUDLET_DEBUG": "1", "PULUMI_OPTION_CONFIG_FILE": str(lab.config)}
    done = subprocess.run(
        ["pulumi", "up", "--yes", "--skip-preview", "--non-interactive", "--stack", lab.stack],
        cwd=ROOT,
        env=pulumi_environment(current_layout(), lab.environment | variables),
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stdout + done.stderr
    (lab.folder / "first-up.txt").write_text(done.stdout)
    shutil.move(lab.folder / ".cloudlet/logs/dev.debug.log", lab.folder / "first-up.debug.log")


def deploy(lab):
    ensure_small_disks(lab)
    ssh = lab.value("ssh")
    keys = {"ada": ROOT / ssh["privateKeyFile"], "bob": private_key(lab.folder / "bob")}
    admins = {name: public_key(file) for name, file in keys.items()}
    lab.configure(stacks=None, secrets=None, ssh=ssh | {"admins": admins})
    up_with_plain_pulumi(lab)


# These scenarios compare phones with a firewall and without one.
lab = shared(deploy, phones=4, firewall=False)
