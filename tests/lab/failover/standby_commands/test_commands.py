"""Failover fits the other commands, and none of them loses a write. The tests run in this order."""

import os
import signal
import time
from pathlib import Path

import pytest

from tests.support.lab import (
    advice,
    database_stack,
    newer_packages,
    protected_stack,
    small_swarm,
    volume_data,
)
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.protected_stack import (
    VOLUMES,
    await_standby,
    await_writes,
    missing,
    pair,
    poll,
    read,
    running_on,
)

pytestmark = pytest.mark.slow

BATTERY = "/sys/class/power_supply/battery"
STORES = "/var/lib/docker/cloudlet-failover"


def configure(lab, **changes):
    """Beside the databases runs a stack that has a volume and no failover."""
    protected_stack.configure(lab, more=small_swarm.STACKS, **changes)


@pytest.fixture(scope="module")
def began(lab):
    lab.environment["CLOUDLET_FAILOVER_TICK"] = "5"
    database_stack.push_image()
    configure(lab, failover=False)
    lab.up().ok()
    await_writes(lab, 0)
    return 0


@pytest.fixture
def whole(lab, began):
    """After the test, the databases have every write that was ever acknowledged."""
    yield
    await_writes(lab, time.time())
    assert missing(lab, began) == []


@pytest.fixture
def undisturbed(lab, began):
    """After the test, the stack without failover has the same containers."""

    def containers():
        return "".join(lab.on(it, "docker ps -q -f name=still_") for it in PHONES).split()

    before = containers()
    assert len(before) == small_swarm.REPLICAS + 1
    yield
    assert containers() == before


def is_plain(lab):
    return not any(read(lab, it, f"ls -d {STORES} /var/lib/cloudlet-failover; :") for it in PHONES)


def test_up_refuses_a_kernel_without_btrfs_and_changes_nothing(lab, began):
    lab.on("phone-3", "mv /dev/loop-control /dev/away")
    configure(lab)
    tasks, done = lab.tasks(), lab.up()
    lab.on("phone-3", "mv /dev/away /dev/loop-control")
    assert "stacks.db.failover: the kernel of phone-3 lacks btrfs" in done.output
    assert done.status
    assert lab.tasks() == tasks
    assert is_plain(lab)


def test_volumes_on_several_phones_must_first_come_together(lab, whole):
    assert "must have all volumes on one phone" in lab.up().output
    lab.operations("move", "db_postgres", "phone-4").ok()
    for phone in PHONES:
        if protected_stack.set_aside(lab, phone):
            protected_stack.remove_set_aside(lab, phone)


@pytest.mark.parametrize("later", [0, 2, 5])
def test_switching_on_and_off_may_be_killed(lab, whole, undisturbed, later):
    configure(lab)
    lab.kill_up_when("copies their data into its store", later=later)
    configure(lab, failover=False)
    lab.kill_up_when("copies their data out of its store", later=later)
    lab.up().ok()
    assert is_plain(lab)


def test_switching_on_survives_a_power_cut_during_the_copy(lab, whole):
    configure(lab)
    with lab.running_up("copies their data into its store") as up:
        assert wait_for(lambda: read(lab, "phone-4", f"ls -d {VOLUMES}/db_*/cloudlet.plain"), 60)
        os.killpg(up.pid, signal.SIGKILL)
    with protected_stack.power_cut("phone-4"):
        pass
    await_writes(lab, time.time())
    lab.up().ok()
    assert await_standby(lab).home == "phone-4"


def test_failover_swaps_the_roles_and_up_accepts_the_new_home(lab, whole, undisturbed):
    old = await_standby(lab)
    lab.operations("failover", "db").ok()
    assert running_on(lab) == old.standby
    assert await_standby(lab).standby == old.home
    assert protected_stack.set_aside(lab, old.home) == []
    tasks = lab.tasks()
    configure(lab, size="1200m")
    lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert lab.tasks() == tasks
    assert lab.on(old.standby, f"stat -c %s {STORES}/db.btrfs") == f"{1200 * 2**20}\n"


def test_take_over_keeps_the_home_and_its_tasks(lab, whole):
    """Before any drain, because the search for a new standby may end minutes after it."""
    old, tasks = await_standby(lab), lab.tasks()
    (lab.folder / "state" / ".pulumi").rename(lab.folder / "lost-state")
    lab.up().ok()
    assert (pair(lab), lab.tasks()) == (old, tasks)


def test_a_drained_home_hands_over(lab, whole):
    old = await_standby(lab)
    volume_data.edit_phone(lab, old.home, availability="drain")
    lab.up().ok()
    assert poll(lambda: pair(lab).home != old.home, 120), protected_stack.logs(lab)
    volume_data.edit_phone(lab, old.home, availability="active")
    lab.up().ok()


def test_a_hot_home_hands_over(lab, whole):
    if pair(lab).home == small_swarm.KEEPER:
        lab.operations("move", "db_sqlite", "phone-4").ok()
    old = await_standby(lab)
    lab.on(old.home, f"echo 600 >{BATTERY}/temp")
    assert poll(lambda: pair(lab).home != old.home, 400), protected_stack.logs(lab)
    lab.on(old.home, f"echo 296 >{BATTERY}/temp")
    assert poll(lambda: " active " in small_swarm.members(lab)[old.home], 300)


def test_upgrade_hands_over_before_the_reboot(lab, whole):
    lab.operations("move", "db_sqlite", "phone-3").ok()
    await_standby(lab)
    newer_packages.offer(lab, "phone-3", "busybox", "true")
    assert "phone-3 hands db over" in lab.operations("upgrade", "phone-3").ok().output
    assert pair(lab).home != "phone-3"


def test_down_leaves_plain_volumes_and_up_protects_them_again(lab, whole):
    home = pair(lab).home
    lab.destroy().ok()
    assert is_plain(lab)
    assert volume_data.holders(lab, "db_postgres") == [home]
    assert not any(read(lab, it, "grep -s failover /proc/mounts /root/.ssh/*; :") for it in PHONES)
    lab.up().ok()
    assert await_standby(lab).home == home


def pauses(lab, phone, since):
    names = " ".join(f"-f container=db_{name}" for name in protected_stack.DATABASES)
    return lab.on(
        phone, f"docker events --since {since} --until $(date +%s) -f event=pause {names}"
    )


def test_backup_pauses_nothing_and_restore_reaches_the_standby(lab, began):
    home, file = await_standby(lab).home, str(lab.folder / "backup")
    start = int(time.time())
    lab.operations("backup", "--file", file, "--volumes", "db_postgres db_sqlite", "--yes").ok()
    assert pauses(lab, home, start) == ""
    marker = f"{VOLUMES}/db_sqlite/_data/newer"
    lab.on(home, f"touch {marker}")
    lab.operations("restore", file, "--volumes", "db_postgres db_sqlite", "--yes").ok()
    await_standby(lab)
    lab.operations("failover", "db").ok()
    await_writes(lab, time.time())
    assert not read(lab, running_on(lab), f"ls {marker}")
    assert [it for it in missing(lab, began) if it.acknowledged < start] == []
    protected_stack.assert_consistent(lab)


def test_a_scheduled_copy_pauses_nothing(lab, began):
    home, start = await_standby(lab).home, int(time.time())
    configure(lab, size="1200m", backup={"every": "12h"})
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", "a-second-drawer").ok()
    lab.up().ok()
    made = f"cd {Path(volume_data.COPIES).parent}/status && grep -l 'made=.' db_postgres db_sqlite"
    assert poll(lambda: len(read(lab, home, made).split()) == 2, 300)
    assert pauses(lab, home, start) == ""
    assert "db_sqlite" in lab.operations("restore", "--list").ok().output


def test_by_hand_a_standby_takes_over_from_a_dead_home_after_a_question(lab, began):
    old = await_standby(lab)
    with protected_stack.power_cut(old.home):
        # After its own boot, the standby waits three times as long before it acts by itself.
        with protected_stack.power_cut(old.standby):
            pass
        assert poll(lambda: read(lab, old.standby, "docker ps"), 60)
        assert "Newer writes stay on" in lab.operations("failover", "db").output
        agrees = {"`make failover APP=db`": lambda: lab.operations("failover", "db", "--yes").ok()}
        advice.follow(lab, "standby-late", "db", "not answer", by_hand=agrees, commands=False)
        assert running_on(lab) == old.standby
        assert await_standby(lab).standby != old.home
        lab.up().ok()
        assert running_on(lab) == old.standby
    await_standby(lab, [old.home])
    assert "keeps old data as db_postgres.moved-" in lab.operations("volumes").ok().output
