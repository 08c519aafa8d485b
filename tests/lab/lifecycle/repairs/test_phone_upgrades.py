"""`make upgrade` under load: phones get newer packages, and no customer of the shop notices."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path
from threading import Event, Thread

import pytest

from tests.lab.support.deployments import tiny_images
from tests.lab.support.harness import PHONES, Lab, wait_for
from tests.lab.support.newer_packages import offer
from tests.lab.support.small_swarm import ask

pytestmark = pytest.mark.slow

SHOP = """
services:
  web:
    image: shop/web:1
    healthcheck: {test: [CMD, /idle, health], interval: 1s, retries: 3, start_period: 10s}
    deploy: {replicas: 2}
  customer:
    image: shop/web:1
    environment: {ASK: "http://web:8080/"}
    depends_on: [web]
    # One of them is always there, whichever phone reboots.
    deploy: {replicas: 2}
"""
INSTALLED = "/var/lib/installed"


@pytest.fixture(scope="module")
def shop(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Lab:
    """Two replicas, and two customers, each of whom asks them fifty times a second."""
    tiny_images().push("shop/web:1")
    file: Path = tmp_path_factory.mktemp("shop") / "shop.yml"
    file.write_text(SHOP)
    lab.configure(stacks={"shop": {"file": str(file)}})
    lab.up().ok()
    return lab


@dataclass
class Customers:
    """What they tell while phones reboot, because a phone forgets the logs of old tasks.

    A customer tells at once of a request that failed, and every two seconds how often it asked.
    """

    lab: Lab
    asked: dict[str, int] = field(default_factory=dict[str, int])
    failed: set[str] = field(default_factory=set[str])

    def look(self) -> None:
        log = "timeout 15 docker service logs --timestamps --tail 200 shop_customer 2>/dev/null"
        for line in ask(self.lab, f"{log} || true").splitlines():
            task, _, told = line.partition("| ")
            if told.startswith("asked "):
                self.asked[task.split()[1]] = int(told.split()[1])
            else:
                self.failed.add(line)

    @property
    def requests(self) -> int:
        return sum(self.asked.values())


@contextmanager
def customers(lab: Lab) -> Iterator[Customers]:
    """Nothing that they ask for meanwhile may fail."""
    before, now = Customers(lab), Customers(lab)
    assert wait_for(lambda: before.look() or before.requests > 100, 60)
    ended = Event()

    def watch() -> None:
        while not ended.wait(2):
            now.look()

    watcher = Thread(target=watch)
    watcher.start()
    try:
        yield now
        time.sleep(5)
    finally:
        ended.set()
        watcher.join()
    now.look()
    failed = now.failed - before.failed
    print(f"{len(failed)} of {now.requests - before.requests} requests failed", *sorted(failed))
    assert not failed


def availability(lab: Lab) -> dict[str, str]:
    shown = "docker node ls --format '{{.Hostname}} {{.Status}} {{.Availability}}'"
    return dict(line.split(" ", 1) for line in lab.on("phone-3", shown).splitlines())


def boots(lab: Lab, phone: str) -> str:
    return lab.on(phone, "cut -d ' ' -f 22 /proc/1/stat")


def test_phones_are_upgraded_one_after_the_other_and_no_request_fails(shop: Lab) -> None:
    """They have apt or apk, and OpenRC or systemd. The worker is the first."""
    for phone in PHONES:
        offer(shop, phone, "radio", f"touch {INSTALLED}")
    booted = {phone: boots(shop, phone) for phone in PHONES}
    with customers(shop):
        done = shop.operations("upgrade").ok()
    print(done.output, f"{done.seconds:.0f} s")
    lines = done.output.splitlines()
    upgraded = lines[-1].removeprefix("upgraded ").split(", ")
    assert (upgraded[0], sorted(upgraded)) == ("phone-4", list(PHONES))
    for one, other in pairwise(upgraded):
        back = lines.index(f"{one}: in service again")
        assert back < next(at for at, line in enumerate(lines) if line.startswith(f"{other}: "))
    for phone in PHONES:
        shop.on(phone, f"rm {INSTALLED}")
        assert boots(shop, phone) != booted[phone]
    assert set(availability(shop).values()) == {"Ready Active"}
    again = shop.operations("upgrade").ok()
    assert again.output.endswith("all phones have the newest packages\n")


def test_a_broken_package_stops_the_upgrade_and_the_shop_is_open(shop: Lab) -> None:
    """Docker does not start any more after the second phone's reboot."""
    # The leader is upgraded last.
    roles = shop.on("phone-3", "docker node ls --format '{{.Hostname}} {{.ManagerStatus}}'")
    broken = "phone-2" if "phone-1 Leader" in roles else "phone-1"
    offer(shop, "phone-4", "radio", "true")
    offer(shop, broken, "radio", "mv /usr/sbin/dockerd /usr/sbin/dockerd.old")
    offer(shop, "phone-3", "radio", f"touch {INSTALLED}")
    with customers(shop):
        done = shop.operations("upgrade", "--seconds", "60")
    print(done.output)
    assert done.status == 1
    assert "phone-4: in service again" in done.output
    assert f"{broken} is not back in the swarm 60 s after its reboot" in done.output
    assert f"{broken} stays drained, so the other phones run its services" in done.output
    shop.on("phone-3", f"test ! -e {INSTALLED}")
    refused = shop.operations("upgrade")
    assert refused.status == 1
    assert f"{broken} is down. cloudlet upgrades phones only while all phones" in refused.output

    shop.on(broken, "mv /usr/sbin/dockerd.old /usr/sbin/dockerd; rc-service docker restart 2>&1")
    assert wait_for(lambda: availability(shop)[broken] == "Ready Drain", 90)
    done = shop.operations("upgrade").ok()
    assert f"{broken}: finishing an upgrade that was interrupted" in done.output
    assert done.output.endswith(f"upgraded {broken}, phone-3\n")
    assert set(availability(shop).values()) == {"Ready Active"}


def test_a_package_that_cannot_be_installed_is_named_and_the_phone_goes_on(shop: Lab) -> None:
    offer(shop, "phone-4", "radio", "echo no room for the firmware; exit 1")
    done = shop.operations("upgrade", "phone-4")
    assert done.status == 1
    assert "phone-4: the upgrade of its packages failed" in done.output
    assert "no room for the firmware" in done.output
    assert "phone-4 still works, so it is in service again" in done.output
    assert set(availability(shop).values()) == {"Ready Active"}
