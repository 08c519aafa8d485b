"""The way from a phone's sensor to the owner, with the one rule that has no waiting time."""

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import wait_for

pytestmark = pytest.mark.phones(1)

FLASH = "/sys/block/mmcblk0/device"


def test_the_owner_gets_a_message_about_a_worn_flash(lab, owner):
    stacks = {"monitoring": {"file": "stacks/monitoring.yml"}}
    small_swarm.configure(lab, {"phone-1": "manager"}, stacks=stacks)
    key = "cloudlet:secrets.ALERTS_TO"
    lab.pulumi("config", "set", "--secret", "--path", key, owner.address).ok()
    lab.lab_up()
    lab.on("phone-1", f"mount -t tmpfs none /sys/block && mkdir -p {FLASH}")
    lab.on("phone-1", f"echo 0x0b 0x01 >{FLASH}/life_time")
    lab.up().ok()
    assert wait_for(lambda: ("FlashWorn", "phone-1") in owner.told, 240), owner.told
