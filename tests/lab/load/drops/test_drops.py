"""Phones lose the wifi again and again while customers order, and nobody helps.

`CLOUDLET_DROPS=100` sets how often, `CLOUDLET_HEARTBEAT=30s` the lab's heartbeat.
tests/RESULTS.md has the figures.
"""

from __future__ import annotations

import json
import os
import random
import subprocess
import time
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from itertools import pairwise
from pathlib import Path
from statistics import median

import pytest

from load_test import record
from load_test.accounting import book
from load_test.run import Load, locust
from load_test.shop import ask
from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import LOOPBACK, NAME, PHONES, Lab, python_on
from tests.support.lab.power import FAULTS

pytestmark = pytest.mark.slow

DROPS = int(os.environ.get("CLOUDLET_DROPS", "4"))
HEARTBEAT = os.environ.get("CLOUDLET_HEARTBEAT", "5s")
DROPS_WITHOUT_REPAIR = int(os.environ.get("CLOUDLET_DROPS_WITHOUT_REPAIR", "0"))
# Short drops are commoner than long ones, so each doubling of the time is equally likely.
SHORTEST_SECONDS, LONGEST_SECONDS = 5.0, 60.0
USERS = 20
# So long no name may be missing before the drop counts as over.
CALM_SECONDS = 15
# Docker itself needs up to a minute, and a database on the phone has to start again.
PATIENCE_SECONDS = 240
NAMES = ("postgres", "rabbitmq", "product", "counter", "barista", "kitchen", "proxy", "web")
NETWORK = "go_coffee_default"
# No service has this name. Each look-up must miss it, or it would miss nothing.
NOBODY = "nobody"
# Gives each phone a task in the shop's network, from where the names are looked up.
EVERYWHERE = f"""
services:
  look:
    image: shop/web:1
    # Docker would ask this computer's name server for each name that it does not know.
    dns: [127.0.0.1]
    deploy: {{mode: global}}
networks:
  default: {{external: true, name: {NETWORK}}}
"""


@dataclass(frozen=True, kw_only=True)
class Drop:
    """Times are in seconds. ``names``: how long after the phone's return a name was missing on any
    phone. ``orders``: how long after the return customers had to wait until every order was
    confirmed again. ``outage``: the longest time without a confirmed order."""

    phone: str
    away: float
    names: float
    orders: float
    outage: float


@dataclass(frozen=True, kw_only=True)
class Seen:
    """One drop as the phones show it. ``gone`` and ``back`` are Unix time."""

    phone: str
    gone: float
    back: float
    names: float


@pytest.fixture(scope="module")
def shop(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Lab:
    tiny_images().push("shop/web:1")
    everywhere: Path = tmp_path_factory.mktemp("everywhere") / "everywhere.yml"
    everywhere.write_text(EVERYWHERE)
    coffee = {"file": "stacks/go_coffee.yml"}
    stacks = {"go_coffee": coffee, "everywhere": {"file": str(everywhere)}}
    lab.configure(stacks=stacks, swarm={"heartbeat": HEARTBEAT})
    lab.up().ok()
    return lab


Missing = Callable[[], dict[str, set[str]]]


@contextmanager
def looking() -> Iterator[Missing]:
    """A function for the names that each phone does not find."""

    def lost(program: subprocess.Popen[str]) -> set[str]:
        assert program.stdout is not None
        names = set(program.stdout.readline().split())
        assert NOBODY in names
        return names - {NOBODY}

    def missing() -> dict[str, set[str]]:
        for program in programs.values():
            print(*NAMES, NOBODY, file=program.stdin, flush=True)
        return {phone: names for phone, program in programs.items() if (names := lost(program))}

    with ExitStack() as started:
        programs = {
            phone: started.enter_context(
                subprocess.Popen(
                    python_on(phone, "look_up.py", "everywhere_look"),
                    stdin=subprocess.PIPE,
                    stdout=subprocess.PIPE,
                    text=True,
                )
            )
            for phone in PHONES
        }
        yield missing


def drop(phone: str, away: float, missing: Missing) -> Seen:
    """Takes a phone off the wifi, and waits until all names have been there for a while."""
    gone = time.time()
    with FAULTS.wifi(phone):
        time.sleep(max(0.0, away - (time.time() - gone)))
    back = last = time.time()
    before = {}
    while time.time() - last < CALM_SECONDS:
        found = missing()
        if found or before:
            last = time.time()
            assert last - back < PATIENCE_SECONDS, found
        if found != before:
            print(f"  after {last - back:.1f} s: {found or 'none missing'}", flush=True)
        before = found
        time.sleep(0.25)
    return Seen(phone=phone, gone=gone, back=back, names=last - back)


def judged(seen: Sequence[Seen], requests: Sequence[record.LoadRequest]) -> list[Drop]:
    """Adds what the customers noticed of each drop."""
    orders = [request for request in requests if request.kind == "order"]
    served = sorted(order.end for order in orders if not order.error)
    found: list[Drop] = []
    ends = [*(one.gone for one in seen[1:]), time.time()]
    for one, end_of_drop in zip(seen, ends, strict=True):
        first = next((end for end in served if end > one.back), end_of_drop)
        failed = [
            order.start for order in orders if order.error and one.back < order.start < end_of_drop
        ]
        during = [end for end in served if one.gone - 5 < end < end_of_drop] + [end_of_drop]
        gaps = [after - before for before, after in pairwise(during)]
        found.append(
            Drop(
                phone=one.phone,
                away=one.back - one.gone,
                names=one.names,
                orders=max([first, *failed]) - one.back,
                outage=max(gaps, default=end_of_drop - one.gone),
            )
        )
    return found


def table(drops: Sequence[Drop]) -> str:
    """For tests/RESULTS.md: median and longest times."""
    head = (
        "phone",
        "drops",
        "all names found after",
        "orders confirmed after",
        "longest time without an order",
    )
    lines = [head, tuple("---" for _ in head)]
    for phone in (*PHONES, "all"):
        own = [each for each in drops if phone in (each.phone, "all")]
        if own:
            columns = [[getattr(each, what) for each in own] for what in ("names", "orders")]
            lines.append(
                (
                    phone,
                    str(len(own)),
                    *(f"{median(times):.1f} s, {max(times):.1f} s" for times in columns),
                    f"{max(each.outage for each in own):.1f} s",
                )
            )
    return "".join(f"| {' | '.join(line)} |\n" for line in lines)


def lost_orders(requests: Sequence[record.LoadRequest]) -> set[str]:
    """The orders that the shop confirmed and does not have."""
    with ask(f"http://{LOOPBACK}:5000/v1/fulfillment-orders", seconds=180) as answer:
        known = book(json.loads(answer.read())["orders"]).members
    return record.confirmed(requests) - known


def drops(lab: Lab, count: int, folder: Path) -> list[Drop]:
    chance = random.Random(f"{NAME} {count}")
    load = Load(users=USERS, climb=5, hold=0, tags=("menu", "orders"))
    seen: list[Seen] = []
    with locust(f"http://{LOOPBACK}:5000", load, folder), looking() as missing:
        time.sleep(load.climb + CALM_SECONDS)
        for number in range(count):
            phone = PHONES[-1 - number % len(PHONES)]
            away = SHORTEST_SECONDS * (LONGEST_SECONDS / SHORTEST_SECONDS) ** chance.random()
            one = drop(phone, away, missing)
            print(f"{number + 1}: {phone}, {away:.0f} s; names {one.names:.1f} s", flush=True)
            seen.append(one)
    requests = record.read(folder / "requests.csv")
    # Two databases on the same data would destroy it.
    assert not lost_orders(requests)
    return judged(seen, requests)


@pytest.mark.parametrize(
    ("repair", "count"),
    [
        pytest.param(True, DROPS, id="with the repair"),
        pytest.param(False, DROPS_WITHOUT_REPAIR, id="without the repair"),
    ],
)
def test_every_name_is_found_after_every_drop_and_the_shop_is_open_again(
    shop: Lab, tmp_path: Path, repair: bool, count: int
) -> None:
    if not count:
        pytest.skip("CLOUDLET_DROPS_WITHOUT_REPAIR says how often the phones drop without it")
    shop.configure(
        stacks=shop.value("stacks"),
        swarm=shop.value("swarm"),
        engine=shop.value("engine") | {"exchangeNames": repair},
    )
    shop.up().ok()
    found = drops(shop, count, tmp_path)
    print(table(found))
    assert all(each.orders < PATIENCE_SECONDS for each in found)
