"""Protection that lacks its fence, its program or its disk says so, and `up` repairs it."""

import re
from contextlib import contextmanager

import pytest

from tests.lab.support import advice, marker_stack
from tests.lab.support.harness import wait_for
from tests.lab.support.marker_stack import (
    PERIOD,
    PROGRAM,
    markers,
    problems,
    refused,
    switch_service,
    until,
)
from tests.lab.support.protected_stack import FAULTS, read

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

SERVICE = "cloudlet-failover"
IMAGE = "/var/lib/docker/cloudlet-failover/app.btrfs"
# As on a kernel before Linux 5.4.
OLD_NFT = """#!/bin/sh
case "$*" in *"meta time"*) echo "Error: Could not process rule: Not supported" >&2; exit 1 ;; esac
exec "$0.real" "$@"
"""


def is_bounded(lab, phone):
    return "/dev/loop" in read(lab, phone, "findmnt -no SOURCE /var/lib/docker")


def bound_disks(lab):
    """Otherwise a store that is too large would fill this computer's disk."""
    for phone in lab.phones:
        FAULTS.bound_disk(phone)
    assert wait_for(lambda: all(is_bounded(lab, phone) for phone in lab.phones), 180)
    lab.lab_up()


@pytest.fixture
def old(lab):
    return marker_stack.protect(lab, prepare=lambda: bound_disks(lab))


@contextmanager
def without_meta_time(lab, *phones):
    paths = {phone: lab.on(phone, "command -v nft").strip() for phone in phones}
    for phone, nft in paths.items():
        lab.on(phone, f"mv {nft} {nft}.real && cat >{nft} <<'END' && chmod +x {nft}\n{OLD_NFT}END")
    try:
        yield
    finally:
        for phone, nft in paths.items():
            lab.on(phone, f"mv {nft}.real {nft}")


@contextmanager
def stopped(lab, phone):
    switch_service(lab, phone, "stop", SERVICE)
    try:
        until(lab, lambda: not is_looping(lab, phone), PERIOD)
        yield
    finally:
        switch_service(lab, phone, "start", SERVICE)


def is_looping(lab, phone):
    return bool(read(lab, phone, "pgrep -f 'failover loo[p]'"))


def test_up_does_not_switch_failover_on_without_a_fence(lab):
    bound_disks(lab)
    marker_stack.configure(lab, failover=False)
    lab.up().ok()
    marker = marker_stack.write(lab, "plain")
    marker_stack.configure(lab)
    with without_meta_time(lab, *lab.phones):
        said = refused(lab.up())
    assert re.search(r"fence|meta time", said), said
    lab.up().ok()
    assert marker in markers(lab)


def test_status_names_a_fence_that_the_home_cannot_set(lab, old):
    with without_meta_time(lab, old.home):
        assert wait_for(lambda: "fence" in problems(lab), PERIOD, pause=2), problems(lab)
    until(lab, lambda: not problems(lab))


@pytest.mark.parametrize("role", ["standby", "home"])
def test_status_names_a_stopped_program(lab, old, role):
    phone = getattr(old, role)
    with stopped(lab, phone):
        found = problems(lab)
    assert SERVICE in found
    assert phone in found


def test_refresh_and_up_start_a_stopped_program(lab, old):
    with stopped(lab, old.standby):
        advice.follow(lab, "failover-broken", "app", old.standby)
        assert is_looping(lab, old.standby)


def test_refresh_and_up_put_a_deleted_program_back(lab, old):
    (third,) = {*lab.phones} - {old.home, old.standby}
    program = lab.on(third, f"cat {PROGRAM}")
    lab.on(third, f"mv {PROGRAM} /root/failover.sh")
    try:
        said = marker_stack.refresh_and_up(lab).output
        assert read(lab, third, f"ls {PROGRAM}"), said
        assert lab.on(third, f"cat {PROGRAM}") == program
    finally:
        lab.on(third, f"mv /root/failover.sh {PROGRAM}")


def test_a_size_beyond_the_free_disk_is_refused_and_takes_no_room(lab, old):
    def stores():
        return {it: read(lab, it, f"stat -c %s {IMAGE}") for it in lab.phones}

    def free_megabytes():
        free = "df -Pm /var/lib/docker | awk 'NR == 2 { print $4 }'"
        return {it: int(lab.on(it, free)) for it in lab.phones}

    assert all(is_bounded(lab, phone) for phone in lab.phones)
    sizes, free = stores(), free_megabytes()
    marker_stack.configure(lab, failoverSize="20g")
    said = refused(lab.up())
    assert stores() == sizes, said
    assert "failoverSize" in said
    # A standby lets its store grow before a transfer.
    marker = marker_stack.write_to_both(lab, "refused")
    assert stores() == sizes
    assert free_megabytes() == pytest.approx(free, abs=50)
    marker_stack.configure(lab)
    lab.up().ok()
    assert marker in markers(lab)
    assert marker_stack.await_standby(lab).home == old.home
