"""stacks/monitoring.yml: the owner gets a message for what needs him, and otherwise none."""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
import yaml
from labkit import PHONES, ROOT, Lab, http, python_on, wait_for
from swarmkit import STACKS

pytestmark = pytest.mark.slow

SERVICES = {
    "still_web",
    "still_keeper",
    *(f"monitoring_{name}" for name in ("node-exporter", "prometheus", "alertmanager", "page")),
}
PAGE_PORT = 9091
CALM_SECONDS = int(os.environ.get("CLOUDLET_CALM_SECONDS", "240"))
# A rule waits for up to five minutes before it believes what it sees.
MESSAGE_SECONDS = 720
# A phone looks for new volumes to copy only every five minutes.
DATA_SECONDS = 480
TASK = "$(docker ps -q -f name=monitoring_%s | xargs -r docker inspect -f '{{.State.Pid}}')"
ASK = f"""
for task in {TASK % "prometheus"}; do
    nsenter -t "$task" -n busybox wget -q -O - "http://127.0.0.1:9090/api/v1/query?query=$QUERY"
done
"""
BATTERY = "/sys/class/power_supply/battery"
FLASH = "/sys/block/mmcblk0/device/life_time"
FULL_DISK = """
mknod /dev/loop-control c 10 237; for i in 0 1 2 3 4 5 6 7; do mknod "/dev/loop$i" b 7 "$i"; done
cd /var/tmp && dd if=/dev/zero of=small bs=1M count=8 && loop=$(losetup -f) && losetup "$loop" small
echo "$loop" >/var/tmp/loop
busybox mke2fs "$loop" && mkdir -p /srv/small && mount "$loop" /srv/small
dd if=/dev/zero of=/srv/small/full bs=64k
df /srv/small
"""
FULL_MEMORY = """
mkdir -p /srv/memory && mount -t tmpfs -o size=90% none /srv/memory
free=$(awk '/^MemAvailable/ { print int($2 / 1024) }' /proc/meminfo)
dd if=/dev/zero of=/srv/memory/full bs=1M count=$((free - 110)) 2>&1
"""
# In a container that may not write, the phone's own `date` cannot pretend another time.
WRONG_CLOCK = """
cp /usr/bin/date /var/tmp/date
printf '%s\\n' '#!/bin/sh' 'echo $(($(/usr/libexec/date +%s) + 60))' >/usr/bin/date
"""
WEAK_WIFI = """
sed -i 's/"signal": 82/"signal": 21/' /usr/local/lib/phone/networks.json
nmcli radio wifi off; nmcli radio wifi on
"""
GOSSIP = """
for way in INPUT OUTPUT; do
    for kind in tcp udp; do iptables -w -%s $way -p $kind --dport 7946 -j DROP; done
done
"""


@pytest.fixture(scope="module")
def watched(lab: Lab, owner) -> Iterator[Lab]:
    # The worst case for memory: all services on one manager.
    placed = {"deploy": {"placement": {"constraints": ["node.labels.cloudlet.phone == phone-1"]}}}
    together = lab.folder / "together.yml"
    together.write_text(json.dumps({"services": {"prometheus": placed, "alertmanager": placed}}))
    lab.configure(
        stacks={**STACKS, "monitoring": {"files": ["stacks/monitoring.yml", str(together)]}},
        backup={"every": "12h"},
    )
    for key, value in (
        ("cloudlet:secrets.ALERTS_TO", owner.address),
        ("cloudlet:secrets.LIFE_SIGNS_TO", owner.outside),
        ("cloudlet:backupPassword", "a-second-drawer"),
    ):
        lab.pulumi("config", "set", "--secret", "--path", key, value).ok()
    lab.lab_up()
    lab.on("phone-1", f"mount -t tmpfs none /sys/block && mkdir -p {FLASH.rpartition('/')[0]}")
    lab.on("phone-1", f"echo 0x02 0x01 >{FLASH}")
    lab.up().ok()
    yield lab
    lab.lab("start", "phone-4").ok()
    lab.on("phone-1", "umount /sys/block")
    lab.destroy().ok()
    lab.configure()


def measured(lab: Lab, query: str, label: str) -> set[str]:
    """What has a value in Prometheus, which runs on one of the managers."""
    ask = f"QUERY='{quote(query)}'\n{ASK}"
    answers = [answer for phone in PHONES[:3] if (answer := lab.on(phone, ask))]
    return {
        one["metric"].get(label, "")
        for each in answers
        for one in json.loads(each)["data"]["result"]
    }


def holder(lab: Lab, service: str) -> str:
    """The phone that runs the service."""
    ask = f"docker ps -q -f name=monitoring_{service}"
    return next(phone for phone in PHONES if lab.on(phone, ask).strip())


def test_every_query_of_the_alerts_and_graphs_has_data(watched: Lab, tmp_path: Path) -> None:
    rules = yaml.safe_load((ROOT / "stacks/monitoring/rules.yml").read_text())["groups"]
    asked = {
        series
        for group in rules
        for rule in group["rules"]
        for series in re.findall(r'(?:node|cloudlet|alertmanager)_\w+|up\{job="\w+"', rule["expr"])
    }
    assert len(asked) > 12
    dashboard = json.loads((ROOT / "stacks/grafana/phones.json").read_text())
    asked |= {target["expr"] for panel in dashboard["panels"] for target in panel["targets"]}
    of_some = {
        "alertmanager_notifications_failed_total": {""},
        "cloudlet_flash_worn_percent": {"phone-1"},
        "cloudlet_copy_age_periods": {"phone-4", holder(watched, "prometheus")},
        "cloudlet_page_answers": set(PHONES) - {"phone-1"},
    }
    for series in sorted(asked):
        query = f"{series}}}" if series.startswith("up{") else series
        wanted = of_some.get(series, set(PHONES))
        assert wait_for(
            lambda query=query, wanted=wanted: measured(watched, query, "phone") == wanted,
            DATA_SECONDS,
        ), f"{query}: {measured(watched, query, 'phone')}"
    assert measured(watched, 'up{job="tasks", state="running"}', "service") == SERVICES

    written = tmp_path / "lab.html"
    watched.operations("status", "--html", str(written)).ok()
    for page in (http(PAGE_PORT, "/")[1], written.read_text()):
        rows = re.findall(r"<tr><th>(phone-\d)(.*)", page)
        assert [phone for phone, _ in rows] == list(PHONES)
        for _, cells in rows:
            assert (
                len(re.findall(r'<td><svg[^>]*><polyline points="\d[^"]*"/></svg> \d', cells)) == 6
            )


def megabytes(*options: str) -> dict[str, int]:
    return {
        phone: int(subprocess.check_output(python_on(phone, "memory.py", "monitoring", *options)))
        for phone in PHONES
    }


def test_a_healthy_lab_sends_nothing_but_life_signs_and_needs_little_memory(
    watched: Lab, owner
) -> None:
    print("MB with the code that only a start needs:", megabytes())
    # The kernel drops only what it has written to the disk.
    os.sync()
    megabytes("--drop-code")
    assert not wait_for(lambda: owner.told, CALM_SECONDS), owner.told
    assert len(owner.signs) >= CALM_SECONDS // 360 + 1
    assert set(owner.signs) == {"LabLives"}
    used = megabytes()
    print("MB in use:", used)
    assert 0 < used.pop("phone-4") < 30
    assert max(used.values()) < 120


def test_the_owner_is_told_of_everything_that_is_wrong_and_of_nothing_else(
    watched: Lab, owner
) -> None:
    owner.refuses.set()
    copies = "/var/lib/cloudlet/copies/status/still_data"
    for phone, fault in (
        ("phone-2", f"echo 481 >{BATTERY}/temp"),
        ("phone-4", "echo 91000 >/sys/class/thermal/thermal_zone0/temp"),
        ("phone-2", WRONG_CLOCK),
        ("phone-3", f"echo 19 >{BATTERY}/capacity"),
        ("phone-1", f"echo Dead >{BATTERY}/health; echo 0x0a 0x01 >{FLASH}"),
        ("phone-2", WEAK_WIFI),
        ("phone-4", f"sed -i 's/^made=.*/made=1/' {copies}"),
        # The page's task runs and answers nobody.
        ("phone-1", f"kill -STOP {TASK % 'page'}"),
        ("phone-3", FULL_MEMORY),
        # With OpenRC, a running task does not see a new mount.
        ("phone-3", FULL_DISK),
    ):
        print(watched.on(phone, f"{{ {fault}\n}} 2>&1"))
    wanted = {
        ("BatteryHot", "phone-2"),
        ("ProcessorHot", "phone-4"),
        ("MessagesFail", "alertmanager"),
        ("ClockWrong", "phone-2"),
        ("BatteryLow", "phone-3"),
        ("BatteryBroken", "phone-1"),
        ("FlashWorn", "phone-1"),
        ("WifiWeak", "phone-2"),
        ("CopyLate", "phone-4"),
        ("PageSilent", "phone-1"),
        ("MemoryNearlyFull", "phone-3"),
        ("DiskNearlyFull", "phone-3"),
    }
    assert wait_for(lambda: owner.told >= wanted, MESSAGE_SECONDS), wanted - owner.told
    assert owner.told == wanted
    owner.refuses.clear()
    watched.on("phone-1", f"kill -CONT {TASK % 'page'}")
    watched.on("phone-2", "cat /var/tmp/date >/usr/bin/date")
    watched.on("phone-3", "umount /srv/memory /srv/small; losetup -d $(cat /var/tmp/loop)")


def test_the_owner_is_told_if_phones_do_not_find_the_services_of_one(watched: Lab, owner) -> None:
    """That phone sends its heartbeats, so Swarm calls it ready and its tasks running.

    It finds nobody, and each of the others may find it again for moments. So the first message may
    come from any phone.
    """
    before = set(owner.told)
    busy = {holder(watched, "prometheus"), holder(watched, "alertmanager")}
    lost = next(phone for phone in reversed(PHONES) if phone not in busy)
    watched.on(lost, GOSSIP % "I")
    expected = {("NamesMissing", phone) for phone in PHONES}
    assert wait_for(lambda: owner.told - before, MESSAGE_SECONDS), owner.told
    watched.on(lost, GOSSIP % "D")
    assert owner.told - before <= expected


def availability(lab: Lab) -> str:
    (phone,) = lab.on("phone-1", "docker node ls -q -f node.label=cloudlet.phone=phone-3").split()
    return lab.on("phone-1", f"docker node inspect -f '{{{{.Spec.Availability}}}}' {phone}").strip()


def test_a_hot_phone_is_drained_and_comes_back_without_a_computer(watched: Lab, owner) -> None:
    watched.on("phone-3", f"echo 600 >{BATTERY}/temp")
    assert wait_for(lambda: availability(watched) == "drain", 200)
    assert wait_for(lambda: ("PhoneDrained", "phone-3") in owner.told, 200)
    assert not watched.on("phone-3", "docker ps -q")
    assert "phone-3 runs no services for now" in watched.operations("status").ok().output
    watched.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    # Cooler than the limit, but not by enough.
    watched.on("phone-3", f"echo 500 >{BATTERY}/temp")
    assert not wait_for(lambda: availability(watched) == "active", 150)
    watched.on("phone-3", f"echo 300 >{BATTERY}/temp")
    assert wait_for(lambda: availability(watched) == "active", 200)


def test_the_owner_is_told_of_a_dead_phone_and_its_service(watched: Lab, owner) -> None:
    before = set(owner.told)
    # The service `keeper` may run on this phone only.
    watched.lab("stop", "phone-4").ok()
    wanted = {("PhoneSilent", "phone-4"), ("ServiceDown", "still_keeper")}
    assert wait_for(lambda: owner.told - before >= wanted, MESSAGE_SECONDS), owner.told
    assert owner.told - before == wanted
