"""Swarm keeps a phone "down" for good if it comes back just when its last heartbeat expires.

The leader first stores "ready" and then stops the old heartbeat's timer. If the timer ends between
these two, the leader stores "down", and later heartbeats do not change that.
"""

from __future__ import annotations

import time
from collections.abc import Generator
from contextlib import contextmanager

import pytest

from tests.lab.support.asking import ready
from tests.lab.support.harness import PHONES, Lab, wait_for
from tests.lab.support.phones import switch

pytestmark = pytest.mark.slow

LEADER = "phone-1"
TRIES = 10


@pytest.fixture
def cluster(lab: Lab) -> Lab:
    """Each test makes a new swarm, so that LEADER leads it."""
    if lab.output:
        lab.destroy().ok()
    return lab


def start(lab: Lab, worker: str, *, repair: bool) -> None:
    phones = lab.value("phones")
    for name, phone in phones.items():
        phone["role"] = "worker" if name == worker else "manager"
    lab.configure(
        stacks=None,
        secrets=None,
        phones=phones,
        swarm={"heartbeat": "2s"},
        engine=lab.value("engine") | {"watchdog": repair},
    )
    lab.up().ok()


@contextmanager
def slow_leader(lab: Lab, worker: str) -> Generator[None]:
    """The leader can store nothing while the other managers sleep, so the moment lasts seconds."""
    others = [phone for phone in PHONES if phone not in (LEADER, worker)]
    rules = [
        f"OUTPUT -d {lab.value('phones')[phone]['address']} -p tcp --dport 2377 -j REJECT"
        for phone in others
    ]
    lab.on(worker, "; ".join(f"iptables -I {rule}" for rule in rules))
    switch(lab, worker, "stop", "docker")
    for phone in others:
        lab.on(phone, "kill -STOP $(pidof dockerd)")
    try:
        yield
    finally:
        for phone in others:
            lab.on(phone, "kill -CONT $(pidof dockerd)")
        lab.on(worker, "; ".join(f"iptables -D {rule}" for rule in rules))


def gets_stuck(lab: Lab, worker: str) -> bool:
    assert wait_for(lambda: all(ready(lab, phone) for phone in PHONES), 90)
    with slow_leader(lab, worker):
        until = time.monotonic() + 5
        lab.on(worker, "systemctl --no-block start docker || rc-service docker start")
        time.sleep(max(0, until - time.monotonic()))
    time.sleep(1)
    connected = lab.on(worker, "docker info --format '{{.Swarm.LocalNodeState}}'") == "active\n"
    return connected and not wait_for(lambda: ready(lab, worker), 4)


def test_without_the_program_the_phone_stays_down_and_up_says_what_helps(cluster: Lab) -> None:
    start(cluster, "phone-4", repair=False)
    assert any(gets_stuck(cluster, "phone-4") for _ in range(TRIES))
    done = cluster.pulumi("up", "--refresh", "--yes", "--skip-preview").ok()
    assert not ready(cluster, "phone-4")
    assert "make drill-reboot PHONE=phone-4" in done.output


@pytest.mark.parametrize("worker", ["phone-4", "phone-3"], ids=["openrc", "systemd"])
def test_a_phone_that_swarm_keeps_down_comes_back_by_itself(cluster: Lab, worker: str) -> None:
    start(cluster, worker, repair=True)
    before = {phone: cluster.on(phone, "pidof dockerd") for phone in PHONES}
    assert any(gets_stuck(cluster, worker) for _ in range(TRIES))
    before[worker] = cluster.on(worker, "pidof dockerd")
    assert wait_for(lambda: ready(cluster, worker), 60)
    after = {phone: cluster.on(phone, "pidof dockerd") for phone in PHONES}
    assert [phone for phone in PHONES if after[phone] != before[phone]] == [worker]
    time.sleep(40)
    assert cluster.on(worker, "pidof dockerd") == after[worker], "Docker restarts only once"
