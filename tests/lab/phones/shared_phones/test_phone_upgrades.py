"""`make upgrade` under load: phones get newer packages, and no customer of the shop notices."""

from __future__ import annotations

import os
import time
from dataclasses import dataclass, field
from itertools import pairwise
from threading import Event, Thread

import pytest

from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import PHONES, Lab, Run, wait_for
from tests.support.lab.newer_packages import offer
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.small_swarm import ask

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
  # Keeps each phone in the network. Otherwise the phone that has just rebooted joins it during the
  # next drain, and Docker before version 29 then takes the stopping replica for a new one:
  # https://github.com/moby/moby/issues/41896
  resident:
    image: shop/web:1
    deploy: {mode: global}
"""
TASK = (
    "{{.Status.Timestamp}} {{.Status.State}} created {{.CreatedAt}} task {{.ID}}"
    "{{range .NetworksAttachments}} {{.Addresses}}{{end}}"
)
TASKS = f"""
timeout 15 docker service ps shop_web shop_customer shop_resident
timeout 15 docker inspect --format '{TASK}' $(timeout 15 docker service ps -q shop_web) || true
"""
INSTALLED = "/var/lib/installed"


@pytest.fixture(scope="class")
def shop(lab: Lab) -> Lab:
    """Two replicas, and two customers, each of whom asks them fifty times a second."""
    tiny_images().push("shop/web:1")
    file = lab.folder / "shop.yml"
    file.write_text(SHOP)
    change_settings(lab, stacks={"shop": {"file": str(file)}})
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
    circumstances: str = ""
    """The computer's load and the swarm's tasks just after the first failed request."""

    def look(self) -> None:
        log = "timeout 15 docker service logs --timestamps --tail 200 shop_customer 2>/dev/null"
        for line in ask(self.lab, f"{log} || true").splitlines():
            task, _, told = line.partition("| ")
            if told.startswith("asked "):
                self.asked[task.split()[1]] = int(told.split()[1])
            else:
                self.failed.add(line)
        if self.failed and not self.circumstances:
            self.circumstances = f"load {os.getloadavg()}\n{ask(self.lab, TASKS)}"

    @property
    def requests(self) -> int:
        return sum(self.asked.values())


def upgrade_under_load(lab: Lab, *options: str) -> Run:
    """Nothing that the customers ask for meanwhile may fail."""
    before, now = Customers(lab), Customers(lab)
    assert wait_for(lambda: before.look() or before.requests > 100, 60)
    ended = Event()

    def watch() -> None:
        while not ended.wait(2):
            now.look()

    watcher = Thread(target=watch)
    watcher.start()
    try:
        done = lab.operations("upgrade", *options)
        time.sleep(5)
    finally:
        ended.set()
        watcher.join()
    now.look()
    failed = now.failed - before.failed
    count = f"{len(failed)} of {now.requests - before.requests} requests failed"
    print(count)
    assert not failed, "\n".join([done.output, now.circumstances, count, *sorted(failed)])
    return done


def availability(lab: Lab) -> dict[str, str]:
    shown = "docker node ls --format '{{.Hostname}} {{.Status}} {{.Availability}}'"
    return dict(line.split(" ", 1) for line in lab.on("phone-3", shown).splitlines())


def boots(lab: Lab, phone: str) -> str:
    return lab.on(phone, "cut -d ' ' -f 22 /proc/1/stat")


def assert_one_after_the_other(output: str, phones: list[str]) -> None:
    lines = output.splitlines()
    for one, other in pairwise(phones):
        back = lines.index(f"{one}: in service again")
        assert back < next(at for at, line in enumerate(lines) if line.startswith(f"{other}: "))


class TestUpgradeUnderLoad:
    """The phones have apt or apk, and OpenRC or systemd."""

    @pytest.fixture(scope="class")
    @classmethod
    def booted(cls, shop: Lab) -> dict[str, str]:
        return {phone: boots(shop, phone) for phone in PHONES}

    @pytest.fixture(scope="class")
    @classmethod
    def broken(cls, shop: Lab, booted: dict[str, str]) -> str:
        """The first manager in the order, whose Docker does not start with its new package."""
        # The leader is upgraded last.
        roles = shop.on("phone-3", "docker node ls --format '{{.Hostname}} {{.ManagerStatus}}'")
        first = "phone-2" if "phone-1 Leader" in roles else "phone-1"
        for phone in PHONES:
            harm = "; mv /usr/sbin/dockerd /usr/sbin/dockerd.old" if phone == first else ""
            offer(shop, phone, "radio", f"touch {INSTALLED}{harm}")
        return first

    def test_the_worker_comes_first_and_a_broken_package_stops_the_upgrade(self, shop, broken):
        done = upgrade_under_load(shop, "--seconds", "60")
        assert done.status == 1, done.output
        assert_one_after_the_other(done.output, ["phone-4", broken])
        assert f"{broken} is not back in the swarm 60 s after its reboot" in done.output
        assert f"{broken} stays drained, so the other phones run its services" in done.output
        shop.on("phone-3", f"test ! -e {INSTALLED}")

    def test_no_upgrade_starts_while_a_phone_is_down(self, shop, broken):
        refused = shop.operations("upgrade")
        assert refused.status == 1
        assert f"{broken} is down. cloudlet upgrades phones only while all phones" in refused.output

    def test_after_the_repair_the_others_follow_one_by_one_and_no_request_fails(self, shop, broken):
        shop.on(broken, "mv /usr/sbin/dockerd.old /usr/sbin/dockerd")
        shop.on(broken, "rc-service docker restart 2>&1")
        assert wait_for(lambda: availability(shop)[broken] == "Ready Drain", 90)
        done = upgrade_under_load(shop).ok()
        assert f"{broken}: finishing an upgrade that was interrupted" in done.output
        upgraded = done.output.splitlines()[-1].removeprefix("upgraded ").split(", ")
        assert (upgraded[0], sorted(upgraded)) == (broken, list(PHONES[:3]))
        assert_one_after_the_other(done.output, upgraded)

    def test_each_phone_has_its_package_has_rebooted_and_is_in_service(self, shop, booted):
        for phone in PHONES:
            shop.on(phone, f"rm {INSTALLED}")
            assert boots(shop, phone) != booted[phone]
        assert set(availability(shop).values()) == {"Ready Active"}
        again = shop.operations("upgrade").ok()
        assert again.output.endswith("all phones have the newest packages\n")
        shop.pulumi("preview", "--refresh", "--expect-no-changes").ok()


class TestPackagesThatFail:
    def test_a_package_that_cannot_be_installed_is_named_and_the_phone_goes_on(self, lab):
        offer(lab, "phone-4", "firmware", "echo no room for the firmware; exit 1")
        done = lab.operations("upgrade", "phone-4")
        lab.on("phone-4", "dpkg --purge firmware && rm /var/lib/cloudlet/upgrade-unfinished")
        assert done.status == 1
        assert "phone-4: the upgrade of its packages failed" in done.output
        assert "no room for the firmware" in done.output
        assert "phone-4 still works, so it is in service again" in done.output
        assert set(availability(lab).values()) == {"Ready Active"}

    def test_the_next_upgrade_repairs_a_package_whose_trigger_failed(self, lab):
        offer(lab, "phone-3", "mkinitfs", "rm /var/tmp/room")
        for _ in range(2):
            failed = lab.operations("upgrade", "phone-3", "--yes")
            assert failed.status == 1
            assert "phone-3: 1 package to upgrade: mkinitfs" in failed.output
            assert "Do not reboot phone-3" in failed.output
        lab.on("phone-3", "touch /var/tmp/room")
        assert "upgraded phone-3" in lab.operations("upgrade", "phone-3", "--yes").ok().output
        assert "nothing to upgrade" in lab.operations("upgrade", "phone-3").ok().output
