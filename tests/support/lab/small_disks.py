"""Disks that a test may fill. A new or replaced phone has this computer's disk instead."""

from tests.support.lab.harness import wait_for
from tests.support.lab.power import FAULTS

# Managers with OpenRC, and with systemd.
HOGGED = ("phone-1", "phone-3")
IS_SMALL = "findmnt -no SOURCE /var/lib/docker | grep -q ^/dev/loop"


def ensure_small_disks(lab, phones=HOGGED):
    """Reboots each phone that has no small disk yet."""

    def is_small(phone):
        try:
            lab.on(phone, IS_SMALL)
        except AssertionError:
            return False
        return True

    for phone in phones:
        FAULTS.bound_disk(phone)
    assert wait_for(lambda: all(map(is_small, phones)), 180)
    for phone in phones:
        # This waits for the end of the boot.
        lab.lab("start", phone).ok()


def fill(lab, phone, command):
    """Runs a command that fills the phone's disk. Fails instead if that disk is this computer's."""
    lab.on(phone, f"{IS_SMALL} || {{ echo 'the disk is not small' >&2; exit 1; }}; {command}")
