"""Services find each other again when a phone was off the wifi, with nothing but the phones."""

from __future__ import annotations

import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

from tests.lab.support.deployments import tiny_images
from tests.lab.support.harness import PHONES, Lab, wait_for

pytestmark = pytest.mark.slow

NAMES = [f"service{number}" for number in range(1, 7)]
# No service has this name. Each look-up must miss it, or it would miss nothing.
NOBODY = "nobody"
# `look` has a task on each phone, from whose network the names are looked up.
STACK = "services:\n" + "".join(
    f"  {name}:\n    image: shop/web:1\n    deploy: {{{mode}}}\n"
    for name, mode in [*((name, "replicas: 1") for name in NAMES), ("look", "mode: global")]
)
LOOK_UP = f"""
task=$(docker ps -q -f name=names_look | head -n 1)
[ -n "$task" ] || {{ echo {NOBODY}; exit; }}
task=$(docker inspect -f '{{{{.State.Pid}}}}' "$task")
for name in {" ".join(NAMES)} {NOBODY}; do
    nsenter -t "$task" -n busybox nslookup "$name" 127.0.0.11 2>&1 | grep -q ^Name: || echo "$name"
done
"""
# The phone, and how many seconds it is away: two for which its tasks stay, and one for which they
# move to other phones.
DROPS = (("phone-4", 8), ("phone-3", 12), ("phone-2", 30))
# Without the exchange, Docker needs up to a minute, and a task may have to move first.
PATIENCE_SECONDS = 180
CALM_SECONDS = 10


@pytest.fixture(scope="module")
def cluster(lab: Lab, tmp_path_factory: pytest.TempPathFactory) -> Lab:
    tiny_images().push("shop/web:1")
    file: Path = tmp_path_factory.mktemp("names") / "names.yml"
    file.write_text(STACK)
    lab.configure(stacks={"names": {"file": str(file)}})
    switch(lab, on=False)
    return lab


def switch(lab: Lab, *, on: bool) -> None:
    lab.configure(stacks=lab.value("stacks"), engine=lab.value("engine") | {"exchangeNames": on})
    lab.up().ok()


def missing(lab: Lab) -> dict[str, list[str]]:
    """The names that each phone does not find."""
    with ThreadPoolExecutor() as pool:
        told = dict(
            zip(PHONES, pool.map(lambda phone: lab.on(phone, LOOK_UP), PHONES), strict=True)
        )
    lost = {phone: names.split() for phone, names in told.items()}
    assert all(names.pop() == NOBODY for names in lost.values()), lost
    return {phone: names for phone, names in lost.items() if names}


def seconds_without(lab: Lab, phone: str, away: int) -> float:
    """How long after the phone's return a name was missing on any phone."""
    lab.lab("wifi", phone, "off").ok()
    time.sleep(away)
    lab.lab("wifi", phone, "on").ok()
    back = last = time.monotonic()
    while time.monotonic() - last < CALM_SECONDS:
        if lost := missing(lab):
            last = time.monotonic()
            assert last - back < PATIENCE_SECONDS, lost
        time.sleep(0.3)
    return last - back


def is_whole(lab: Lab) -> bool:
    """Names come back before the managers have elected a leader and given a phone its tasks."""
    ask = "docker node ls --format {{.Status}}; docker service ls --format {{.Replicas}}; true"
    count = len(PHONES)
    whole = ["Ready"] * count + [f"{count}/{count}"] + ["1/1"] * len(NAMES)
    return lab.on("phone-1", ask).split() == whole


def programs(lab: Lab, name: str = "exchange-names") -> list[str]:
    running = f"ps ax -o args | grep -c '^/bin/sh /var/lib/cloudlet/{name}' || true"
    return [phone for phone in PHONES if lab.on(phone, running).strip() != "0"]


def test_names_are_found_again_and_the_programs_come_and_go_without_a_restarted_task(
    cluster: Lab,
) -> None:
    assert programs(cluster) == programs(cluster, "watchdog") == []
    assert programs(cluster, "drain-phones") == list(PHONES)
    for on in (False, True):
        assert wait_for(lambda: is_whole(cluster), PATIENCE_SECONDS)
        before = cluster.tasks()
        switch(cluster, on=on)
        assert cluster.tasks() == before
        assert programs(cluster) == (list(PHONES) if on else [])
        took = [f"{seconds_without(cluster, *drop):.1f} s" for drop in DROPS]
        print(f"{'with' if on else 'without'} the exchange, names were missing for {took}")
    assert wait_for(lambda: is_whole(cluster), PATIENCE_SECONDS)
    switch(cluster, on=False)
    assert programs(cluster) == []
