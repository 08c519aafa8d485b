"""All phones lose their power and start again. The lab comes back, and nobody acts.

CLOUDLET_CUTS sets how many cuts the series has, and CLOUDLET_SEED chooses a different series.
"""

from __future__ import annotations

import os
import random
import statistics
import time

import pytest

from tests.support.lab.asking import WIFI_PASSWORD, ready
from tests.support.lab.harness import PHONES, Lab, wait_for
from tests.support.lab.power import (
    PROMISED_SECONDS,
    cut_power,
    deploy,
    first_fault,
    seconds_until_all_answer,
    sql,
    switch_on,
)

pytestmark = pytest.mark.slow

CUTS = int(os.environ.get("CLOUDLET_CUTS", "3"))
SEED = int(os.environ.get("CLOUDLET_SEED", "1"))
# Least and most seconds from the first phone to the last one; the cuts take turns.
SPREADS = ((0, 5), (15, 60), (5, 15), (60, 120), (120, 120))
GOSSIP_PORT = 7946


@pytest.fixture(scope="module")
def cluster(lab: Lab) -> Lab:
    deploy(lab)
    seconds_until_all_answer(lab)
    return lab


def refuse_gossip(lab: Lab, phone: str, others: list[str]) -> None:
    """For both sides, the other side's Docker then seems not to listen yet."""
    addresses = ", ".join(lab.value("phones")[other]["address"] for other in others)
    refuse = f"{{ {addresses} }} tcp dport {GOSSIP_PORT} reject with tcp reset"
    chains = (
        f"chain incoming {{ type filter hook input priority -1; ip saddr {refuse}; }}\n"
        f"chain outgoing {{ type filter hook output priority -1; ip daddr {refuse}; }}\n"
    )
    # The phone's firewall deletes all rules when it starts, which is before Docker.
    assert wait_for(lambda: lab.on(phone, "pidof dockerd || true"), 90)
    lab.on(phone, f"echo 'table ip apart {{\n{chains}}}' | nft -f -")


@pytest.mark.parametrize(
    "early",
    [["phone-4"], ["phone-3", "phone-4"]],
    ids=["a worker alone", "two groups with a manager each"],
)
def test_phones_that_miss_each_other_at_boot_find_each_other_later(
    cluster: Lab, early: list[str]
) -> None:
    late = [phone for phone in PHONES if phone not in early]
    cut_power()
    switch_on(*early)
    for phone in early:
        refuse_gossip(cluster, phone, late)
    switch_on(*late)
    try:
        assert wait_for(lambda: all(ready(cluster, phone) for phone in PHONES), 180)
        # Until the exchanges that follow a boot are over.
        time.sleep(20)
        assert first_fault()
    finally:
        for phone in early:
            cluster.on(phone, "nft delete table ip apart")
    print(f"back after {seconds_until_all_answer(cluster):.0f} s")


def test_the_lab_comes_back_if_the_router_starts_long_after_the_phones(cluster: Lab) -> None:
    for phone in PHONES:
        cluster.lab("air", phone, "remove", "cloudlet").ok()
    try:
        cut_power()
        switch_on(*PHONES)
        # Docker waits only 60 s for the wifi.
        time.sleep(100)
        assert first_fault()
    finally:
        for phone in PHONES:
            cluster.lab("air", phone, "add", "cloudlet", "--password", WIFI_PASSWORD).ok()
    print(f"back after {seconds_until_all_answer(cluster):.0f} s")


def test_phones_that_boot_before_their_certificate_is_valid_come_back(cluster: Lab) -> None:
    """Docker on a simulated phone uses this computer's clock, so the certificate moves instead."""
    phones = ("phone-3", "phone-4")
    file = "/var/lib/docker/swarm/certificates/swarm-node.crt"
    # Swarm's key file has headers that openssl cannot read.
    key = f"grep -v -e : -e '^$' {file.removesuffix('crt')}key"
    from_the_future = (
        f"cp -p {file} {file}.right && {key} | openssl req -x509 -key /dev/stdin "
        f"-subj /CN=future -not_before 20900101000000Z -not_after 20910101000000Z -out {file} && "
        f"touch -d 2090-01-01 {file}"
    )

    def error(phone: str) -> str:
        return cluster.on(phone, "docker info --format '{{.Swarm.Error}}' || true")

    for phone in phones:
        cluster.on(phone, from_the_future)
    cut_power()
    switch_on(*PHONES)
    try:
        assert wait_for(lambda: all("not valid before" in error(phone) for phone in phones), 120)
    finally:
        for phone in phones:
            cluster.on(phone, f"mv {file}.right {file}")
    print(f"back after {seconds_until_all_answer(cluster):.0f} s")


def drop_wifi(lab: Lab, chance: random.Random) -> None:
    for phone in chance.sample(PHONES, 2):
        lab.lab("wifi", phone, "off").ok()
        time.sleep(chance.uniform(10, 30))
        lab.lab("wifi", phone, "on").ok()
    time.sleep(chance.uniform(0, 10))


def switch_on_within(seconds: float, order: list[str], chance: random.Random) -> None:
    moments = sorted([0, seconds, *(chance.uniform(0, seconds) for _ in order[2:])])
    start = time.monotonic()
    for phone, moment in zip(order, moments, strict=True):
        time.sleep(max(0, start + moment - time.monotonic()))
        switch_on(phone)


def test_after_each_cut_of_a_series_every_service_answers_and_no_row_is_lost(cluster: Lab) -> None:
    chance = random.Random(SEED)
    sql(cluster, "create table cuts (number int)")
    took: list[float] = []
    for number in range(1, CUTS + 1):
        order = chance.sample(PHONES, len(PHONES))
        spread = chance.uniform(*SPREADS[(number - 1) % len(SPREADS)])
        drops = number % 3 == 0
        print(f"cut {number}: {order} within {spread:.0f} s, wifi drops: {drops}", flush=True)
        sql(cluster, f"insert into cuts values ({number})")
        if drops:
            drop_wifi(cluster, chance)
        cut_power()
        switch_on_within(spread, order, chance)
        # A late return fails the test at its end, so that the other cuts are still measured.
        took.append(seconds_until_all_answer(cluster, limit=2 * PROMISED_SECONDS))
        print(f"  back after {took[-1]:.0f} s, load average {os.getloadavg()[0]:.1f}", flush=True)
        assert sql(cluster, "select count(*) from cuts") == str(number)
    print(f"{CUTS} cuts: median {statistics.median(took):.0f} s, longest {max(took):.0f} s")
    assert max(took) <= PROMISED_SECONDS, took
