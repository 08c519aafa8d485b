"""The way from a phone's sensor to the owner, with the one rule that has no waiting time."""

import shutil

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import ROOT, wait_for

pytestmark = pytest.mark.phones(1)

FLASH = "/sys/block/mmcblk0/device"


def with_short_timers(folder):
    """A copy of the stack's files; returns its compose file. test_monitoring.py has the usual
    timers."""
    configs = shutil.copytree(ROOT / "stacks/monitoring", folder / "monitoring")
    for name, usual, short in (
        ("prometheus.yml", "_interval: 30s", "_interval: 5s"),
        ("alertmanager.sh", "\nroute:\n", "\nroute:\n  group_wait: 1s\n"),
    ):
        text = (configs / name).read_text()
        assert usual in text
        (configs / name).write_text(text.replace(usual, short))
    return shutil.copy(ROOT / "stacks/monitoring.yml", folder)


def test_the_owner_gets_a_message_about_a_worn_flash(lab, owner):
    stacks = {"monitoring": {"file": with_short_timers(lab.folder)}}
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks=stacks)
    key = "cloudlet:secrets.ALERTS_TO"
    lab.pulumi("config", "set", "--secret", "--path", key, owner.address).ok()
    lab.lab_up()
    lab.on("phone-1", f"mount -t tmpfs none /sys/block && mkdir -p {FLASH}")
    lab.on("phone-1", f"echo 0x0b 0x01 >{FLASH}/life_time")
    lab.up().ok()
    assert wait_for(lambda: ("FlashWorn", "phone-1") in owner.told, 240), owner.told
