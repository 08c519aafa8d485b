"""The phone with the database is killed again and again: no confirmed order is lost, and there are
never two replicas that may write."""

from __future__ import annotations

import os
import subprocess
import threading
import time
import urllib.error
import uuid
from collections import deque
from dataclasses import dataclass, field
from itertools import pairwise

import pytest

from tests.support.lab import built_images
from tests.support.lab.harness import NAME, ROOT, Lab, coffee, http, wait_for
from tests.support.lab.power import FAULTS

pytestmark = pytest.mark.slow

KILLS = int(os.environ.get("CLOUDLET_KILLS", "3"))
# Not the entry phone, so that the test can go on ordering.
HOLDERS = ("phone-2", "phone-3", "phone-4")
COFFEE = ("rabbitmq", "product", "counter", "barista", "kitchen", "proxy", "web")
REPLICA = "$(docker ps -q -f label=com.docker.swarm.service.name=go_coffee_replicas | head -n 1)"
WRITES = "psql --host=/tmp --username=postgres -Atc 'SELECT NOT pg_is_in_recovery()'"


@dataclass
class Customer:
    """Orders one coffee after the other, and keeps what the shop confirmed."""

    confirmed: set[str] = field(default_factory=set[str])
    times: list[float] = field(default_factory=list[float])
    stop: threading.Event = field(default_factory=threading.Event)

    def order(self) -> None:
        member = str(uuid.uuid4())
        if http(5000, "/v1/api/orders", coffee(member))[0] == 200:
            self.confirmed.add(member)
            self.times.append(time.time())

    def keep_ordering(self) -> None:
        while not self.stop.wait(0.1):
            try:
                self.order()
            except OSError, urllib.error.URLError:
                continue


def watch(phone: str, seen: deque[tuple[float, str]], stop: threading.Event) -> None:
    """Notes when this phone's replica could write, about three times a second."""
    loop = f"while sleep 0.3; do docker exec {REPLICA} {WRITES} 2>/dev/null || echo; done"
    while not stop.is_set():
        command = ["docker", "exec", f"cloudlet-{NAME}-{phone}", "timeout", "600", "sh", "-c", loop]
        with subprocess.Popen(
            command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True
        ) as running:
            assert running.stdout is not None
            for line in running.stdout:
                if line.strip() == "t":
                    seen.append((time.time(), phone))
                if stop.is_set():
                    running.terminate()
                    break
        stop.wait(1)


def both_at_once(seen: deque[tuple[float, str]]) -> list[tuple[float, str]]:
    """Moments when another phone could write between two answers of the one that could."""
    found: list[tuple[float, str]] = []
    for phone in HOLDERS:
        own = [moment for moment, name in seen if name == phone]
        for before, after in pairwise(own):
            if after - before < 3:
                others = [each for each in seen if each[1] != phone]
                found += [each for each in others if before < each[0] < after]
    return found


def writer(lab: Lab) -> str:
    """The phone whose replica may write; empty while there is none."""
    for phone in HOLDERS:
        try:
            if lab.on(phone, f"docker exec {REPLICA} {WRITES}").strip() == "t":
                return phone
        except AssertionError:
            continue
    return ""


def follow(lab: Lab) -> int:
    """How many replicas get every write at once."""
    count = "'SELECT count(*) FROM pg_stat_replication WHERE state = $$streaming$$'"
    phone = writer(lab)
    ask = f"docker exec {REPLICA} psql --host=/tmp --username=postgres -Atc {count}"
    return int(lab.on(phone, ask)) if phone else 0


def kill(lab: Lab, phone: str, customer: Customer) -> str:
    """Takes the power from a phone and gives it back. Returns how long everything took."""
    killed = time.time()
    FAULTS.switch("kill", phone)
    assert wait_for(lambda: customer.times[-1] > killed + 1, 90), f"no order since {phone} died"
    again = next(moment for moment in customer.times if moment > killed + 1) - killed
    lab.lab("start", phone).ok()
    assert wait_for(lambda: follow(lab) == 2, 180), f"{phone} does not follow"
    back = time.time() - killed
    return f"{phone}; orders again after {again:.1f} s, three replicas after {back:.0f} s"


@pytest.fixture(scope="module")
def shop(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Lab:
    """The shop on the entry phone, and its database on the three others."""
    built_images.ensure_builder()
    pinned = tmp_path_factory.mktemp("database") / "pinned.yml"
    place = "{deploy: {placement: {constraints: [node.labels.cloudlet.phone == phone-1]}}}"
    pinned.write_text("services:\n" + "".join(f"  {name}: {place}\n" for name in COFFEE))
    lab.configure()
    phones = lab.value("phones")
    for phone in HOLDERS:
        phones[phone]["labels"] = {"database": "true"}
    files = [ROOT / "stacks" / "database" / "stack.yml", ROOT / "stacks" / "go_coffee.yml", pinned]
    stack = {"files": list(map(str, files)), "variables": {"POSTGRES_HOST": "database"}}
    lab.configure(phones=phones, registry={"phone": "phone-1"}, stacks={"go_coffee": stack})
    done = lab.up().ok()
    print(f"the shop is up after {done.seconds:.0f} s")
    return lab


def test_a_killed_phone_takes_no_order_with_it(shop: Lab) -> None:
    assert wait_for(lambda: follow(shop) == 2, 120)
    customer, seen = Customer(), deque[tuple[float, str]]()
    threads = [threading.Thread(target=customer.keep_ordering)]
    threads += [
        threading.Thread(target=watch, args=(each, seen, customer.stop)) for each in HOLDERS
    ]
    for thread in threads:
        thread.start()
    try:
        assert wait_for(lambda: len(customer.confirmed) > 10, 60)
        for number in range(1, KILLS + 1):
            print(f"kill {number}: {kill(shop, writer(shop), customer)}")
    finally:
        customer.stop.set()
        for thread in threads:
            thread.join(60)
    assert both_at_once(seen) == []
    _, answer = http(5000, "/v1/fulfillment-orders")
    there = {order["loyaltyMemberId"] for order in answer["orders"]}
    print(f"{len(customer.confirmed)} orders confirmed")
    assert customer.confirmed <= there
