"""What a store writes when nothing happens, and what a full store and a cut transfer leave."""

import json
import os
import time

import pytest
import standbykit
from labkit import PHONES, wait_for
from standbykit import FAULTS, VOLUMES, await_standby, await_writes, missing, read, record

pytestmark = pytest.mark.slow

IDLE_SECONDS = int(os.environ.get("CLOUDLET_STANDBY_IDLE", "300"))
RUN = "/run/cloudlet-failover/db"
BALLAST = f"{VOLUMES}/db_sqlite/_data/ballast"


@pytest.fixture(scope="module")
def protected(lab):
    return standbykit.deploy(lab)


def store_bytes(lab, phone):
    device = lab.on(phone, f"findmnt -no SOURCE {RUN}/store").strip().rpartition("/")[2]
    return int(lab.on(phone, f"cat /sys/block/{device}/stat").split()[6]) * 512


def other_bytes(lab, phone):
    """The logs and the swarm's files, into which failover may write."""
    places = "/var/log /var/lib/docker/swarm /var/lib/cloudlet"
    return int(lab.on(phone, f"du -sbc {places} | tail -n 1").split()[0])


def a_day(lab, pair, seconds):
    """Megabytes on the home and on the standby."""
    phones = (pair.home, pair.standby)
    before = [store_bytes(lab, it) + other_bytes(lab, it) for it in phones]
    time.sleep(seconds)
    after = [store_bytes(lab, it) + other_bytes(lab, it) for it in phones]
    return [(new - old) / 1e6 * 86400 / seconds for old, new in zip(before, after, strict=True)]


def problems(lab):
    found = json.loads(lab.operations("status", "--json").output)["problems"]
    return {it["kind"]: it["message"] for it in found}


def latest(lab, phone):
    return read(lab, phone, f"cat {RUN}/store/pins/latest").strip()


def test_an_idle_stack_writes_less_than_200_mb_a_day(protected):
    lab, pair = protected, await_standby(protected)
    time.sleep(70)
    home, standby = a_day(lab, pair, 120)
    record("12 writes a second, MB a day", home=home, standby=standby)
    for phone in PHONES:
        lab.on(phone, f"touch {VOLUMES}/db_acknowledged/_data/idle")
    # PostgreSQL writes its next checkpoint within five minutes, and takes up to 270 s for it.
    standbykit.in_task(lab, pair.home, "postgres", "psql -U postgres -c vacuum -c checkpoint")
    time.sleep(200)
    home, standby = a_day(lab, pair, IDLE_SECONDS)
    for phone in PHONES:
        lab.on(phone, f"rm {VOLUMES}/db_acknowledged/_data/idle")
    record("idle, MB a day", home=home, standby=standby)
    assert max(home, standby) < 200


def test_a_cut_transfer_leaves_the_last_snapshot_and_the_next_one_arrives(protected):
    lab, pair = protected, await_standby(protected)
    standbykit.await_slow_transfer(lab, pair)
    with FAULTS.wifi(pair.standby):
        before = latest(lab, pair.standby)
        time.sleep(15)
        lab.on(pair.home, "kill $(pgrep -f 'receive d[b]')")
        assert "ro=true" in lab.on(
            pair.standby, f"btrfs property get {RUN}/store/snapshots/{before}"
        )
    lab.on(pair.standby, "nft delete table ip slow")
    wanted = lab.on(pair.home, f"sha256sum <{BALLAST}")
    copy = f"cd {RUN}/store; sha256sum <snapshots/$(cat pins/latest)/db_sqlite/_data/ballast"
    assert wait_for(lambda: read(lab, pair.standby, copy) == wanted, 300), standbykit.logs(lab)
    assert wait_for(lambda: len(lab.on(pair.standby, f"ls {RUN}/store/snapshots").split()) == 1, 90)


def test_a_full_store_is_reported_and_a_larger_one_loses_no_write(protected):
    lab, pair = protected, await_standby(protected)
    began = time.time()
    await_writes(lab, began)
    for phone in (pair.standby, pair.home):
        lab.on(phone, f"cd {RUN}/store; fallocate -l 2G filler; cat /dev/zero >filler.rest; :")
    time.sleep(170)
    found = problems(lab)
    print(found, standbykit.logs(lab))
    assert "raise stacks.db.failoverSize" in found["store-full"]
    assert "standby-late" in found
    for phone in (pair.standby, pair.home):
        lab.on(phone, f"btrfs scrub start -Br {RUN}/store")
    standbykit.configure(lab, size="1500m")
    lab.up().ok()
    assert wait_for(lambda: not {"store-full", "standby-late"} & problems(lab).keys(), 300)
    lab.operations("failover", "db").ok()
    await_writes(lab, time.time())
    assert missing(lab, began) == []
    standbykit.assert_consistent(lab)
