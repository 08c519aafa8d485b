"""Four phones, one of each kind, with their swarm, two admins and no stack."""

import shutil
import subprocess

from keys import private_key, public_key

from cloudlet.toolchain.environment import pulumi_environment
from cloudlet.toolchain.layout import current_layout
from tests.lab.support.harness import ROOT, wait_for
from tests.lab.support.power import FAULTS
from tests.lab.support.shared_lab import shared

# test_hogs.py fills the disks of these phones.
SMALL_DISKS = ("phone-1", "phone-3")


def has_small_disk(lab, phone):
    try:
        return "/dev/loop" in lab.on(phone, "findmnt -no SOURCE /var/lib/docker")
    except AssertionError:
        return False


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
    for phone in SMALL_DISKS:
        FAULTS.bound_disk(phone)
    assert wait_for(lambda: all(has_small_disk(lab, phone) for phone in SMALL_DISKS), 180)
    for phone in SMALL_DISKS:
        # This waits for the end of the boot.
        lab.lab("start", phone).ok()
    ssh = lab.value("ssh")
    keys = {"ada": ROOT / ssh["privateKeyFile"], "bob": private_key(lab.folder / "bob")}
    admins = {name: public_key(file) for name, file in keys.items()}
    lab.configure(stacks=None, secrets=None, ssh=ssh | {"admins": admins})
    up_with_plain_pulumi(lab)


lab = shared(deploy, phones=4)
