"""What a cut transfer, a store that is too large for the disk, a full store and a partition leave
of a database that is being written."""

from contextlib import ExitStack, contextmanager
from types import SimpleNamespace

import pytest

from tests.support.lab import advice, busy_postgres, daily_stack
from tests.support.lab.failover_lab import STORES, only_on, set_aside, set_protected
from tests.support.lab.harness import wait_for
from tests.support.lab.marker_stack import (
    WORKER,
    await_standby,
    in_service,
    in_snapshot,
    markers,
    refused,
    serving,
    store,
    until,
    write,
    write_to_both,
)
from tests.support.lab.protected_stack import FAULTS, VOLUMES, read

pytestmark = pytest.mark.slow

PHONES = ("phone-2", WORKER)
DB = busy_postgres.service(*only_on(*PHONES))
# Unwritten blocks take no time. cat takes those that fallocate leaves.
FILL = """for n in $(seq 30); do fallocate -l 10M filler.$n || break; done
! cat /dev/urandom >filler"""


def is_bounded(lab, phone):
    return "/dev/loop" in read(lab, phone, "findmnt -no SOURCE /var/lib/docker")


@pytest.fixture(scope="class")
def stack(lab, own_stack):
    """Its phones have small disks. Otherwise a store that is too large would fill this computer."""
    for phone in PHONES:
        FAULTS.bound_disk(phone)
    assert wait_for(lambda: all(is_bounded(lab, phone) for phone in PHONES), 180)
    for phone in PHONES:
        lab.lab("start", phone).ok()
    daily_stack.becomes_well(lab)
    set_protected(lab, own_stack.name, DB)
    lab.up().ok()
    pair = await_standby(lab, own_stack.name)
    # The new database would take minutes in a slow transfer.
    busy_postgres.await_write(lab, own_stack.name)
    stack = SimpleNamespace(name=own_stack.name, home=pair.home, standby=pair.standby)
    stack.markers = {write_to_both(lab, "first", stack.name)}
    return stack


def write_ballast(lab, stack, name):
    """Writes 8 MB that do not compress, and returns their checksum."""
    file = f"{VOLUMES}/{stack.name}_data/_data/{name}"
    return lab.on(stack.home, f"head -c 8M /dev/urandom >{file} && sync {file} && md5sum <{file}")


@contextmanager
def slow_transfers(lab, stack):
    source = FAULTS.lab.phone_named(stack.home).address
    large = f"ip saddr {source} tcp dport 22 meta length > 1000"
    rule = f"type filter hook input priority 0; {large} limit rate over 500 kbytes/second drop;"
    lab.on(stack.standby, f"nft 'table ip slow {{ chain in {{ {rule} }}; }}'")
    try:
        yield
    finally:
        lab.on(stack.standby, "nft delete table ip slow")


class TestAStoreInTrouble:
    def test_a_cut_transfer_leaves_the_last_snapshot_and_the_next_one_arrives(self, lab, stack):
        def on_standby(command):
            return read(lab, stack.standby, f"cd {store(stack.name)} && {command}").strip()

        with slow_transfers(lab, stack):
            wanted = write_ballast(lab, stack, "cut").strip()
            partial = 'ls snapshots/*/*/_data/cut | grep -v "$(cat pins/latest)"'
            until(lab, lambda: on_standby(partial), stack=stack.name)
            with FAULTS.wifi(stack.standby):
                lab.on(stack.home, f"kill $(pgrep -f 'receiv[e] {stack.name}')")
                assert "ro=true" in on_standby("btrfs property get snapshots/$(cat pins/latest)")
                assert not on_standby(f"ls {in_snapshot(stack.name)}/cut")
        checksum = f"md5sum <{in_snapshot(stack.name)}/cut"
        until(lab, lambda: on_standby(checksum) == wanted, stack=stack.name)
        until(lab, lambda: len(on_standby("ls snapshots").split()) == 1, stack=stack.name)

    def test_a_size_beyond_the_free_disk_is_refused_and_takes_no_room(self, lab, stack):
        def on_both(command):
            return {phone: int(lab.on(phone, command)) for phone in PHONES}

        size = f"stat -c %s {STORES}/{stack.name}.btrfs"
        free_megabytes = "df -Pm /var/lib/docker | awk 'NR == 2 { print $4 }'"
        assert all(is_bounded(lab, phone) for phone in PHONES)
        sizes, free = on_both(size), on_both(free_megabytes)
        set_protected(lab, stack.name, DB, failoverSize="20g")
        printed = refused(lab.up())
        assert on_both(size) == sizes, printed
        assert f"stacks.{stack.name}.failoverSize" in printed
        # A standby lets its store grow before a transfer.
        stack.markers.add(write_to_both(lab, "refused", stack.name))
        assert on_both(size) == sizes
        assert on_both(free_megabytes) == pytest.approx(free, abs=50)

    def test_full_stores_are_reported_and_stay_consistent(self, lab, stack):
        fill = f"cd {store(stack.name)} || exit\n{FILL}"
        lab.on(stack.standby, fill)
        stack.markers.add(write(lab, "unsent", stack.name))
        stack.checksum = write_ballast(lab, stack, "ballast")
        lab.on(stack.home, fill)
        daily_stack.named(lab, "standby-late", stack.name, "the phones retry automatically", 240)
        for phone in PHONES:
            lab.on(phone, f"btrfs scrub start -Br {store(stack.name)}")

    def test_a_larger_store_ends_both_problems_and_loses_no_write(self, lab, stack):
        def enlarge():
            set_protected(lab, stack.name, DB, failoverSize="400m")

        larger = {f"raise stacks.{stack.name}.failoverSize": enlarge}
        advice.fix(lab, "store-full", stack.name, by_hand=larger)
        assert await_standby(lab, stack.name).home == stack.home
        rows = busy_postgres.await_write(lab, stack.name)
        lab.operations("failover", stack.name).ok()
        assert serving(lab, stack.name) == [stack.standby]
        assert markers(lab, stack.name) == stack.markers
        assert in_service(lab, "md5sum </data/ballast", stack.name) == stack.checksum
        busy_postgres.assert_intact(lab, stack.name, rows)

    def test_the_database_is_consistent_after_a_takeover_in_a_partition(self, lab, stack):
        old = await_standby(lab, stack.name)
        rows = busy_postgres.await_write(lab, stack.name)
        write_to_both(lab, "replicated", stack.name)
        copies = set_aside(lab, old.home, f"{stack.name}_postgres")
        assert await_standby(lab, stack.name)[1:3] == (old.home, old.standby)
        with ExitStack() as partition:
            for other in {*lab.phones} - {old.home}:
                partition.enter_context(FAULTS.split(old.home, other))
            until(lab, lambda: serving(lab, stack.name) == [old.standby], stack=stack.name)
            busy_postgres.assert_intact(lab, stack.name, rows)
        assert await_standby(lab, stack.name)[1:3] == (old.standby, old.home)
        assert len(set_aside(lab, old.home, f"{stack.name}_postgres")) == len(copies) + 1
        daily_stack.becomes_well(lab)
