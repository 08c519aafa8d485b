"""stacks/monitoring.yml: the owner gets a message for what needs him, and otherwise none."""

from __future__ import annotations

import json
import os
import re
import subprocess
from pathlib import Path
from urllib.parse import quote

import pytest
import yaml

from tests.lab.support.harness import PHONES, ROOT, Lab, http, python_on, wait_for
from tests.lab.support.monitoring import BATTERY, FLASH, MESSAGE_SECONDS, holder

pytestmark = pytest.mark.slow

SERVICES = {
    "still_web",
    "still_keeper",
    *(f"monitoring_{name}" for name in ("node-exporter", "prometheus", "alertmanager", "page")),
}
PAGE_PORT = 9091
NAMES = "/var/lib/cloudlet/names"
ACME = "/var/lib/cloudlet/acme"
REPORT = "/run/cloudlet-failover/notes/report"
HEALTHY_HOME = "stack=notes 'record=5 a b -' role=home lag=30 late=300 took_over=86400 used=12"
CALM_SECONDS = int(os.environ.get("CLOUDLET_CALM_SECONDS", "240"))
# A phone looks for new volumes to copy only every five minutes.
DATA_SECONDS = 480
TASK = "$(docker ps -q -f name=monitoring_%s | xargs -r docker inspect -f '{{.State.Pid}}')"
ASK = f"""
for task in {TASK % "prometheus"}; do
    nsenter -t "$task" -n busybox wget -q -O - "http://127.0.0.1:9090/api/v1/query?query=$QUERY"
done
"""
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


def measured(lab: Lab, query: str, label: str) -> set[str]:
    """What has a value in Prometheus, which runs on one of the managers."""
    ask = f"QUERY='{quote(query)}'\n{ASK}"
    answers = [answer for phone in PHONES[:3] if (answer := lab.on(phone, ask))]
    return {
        one["metric"].get(label, "")
        for each in answers
        for one in json.loads(each)["data"]["result"]
    }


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
    # This lab has no names, so no phone has a certificate.
    watched.on("phone-2", f"mkdir -p {NAMES} && date -d 2099-01-01 +%s >{NAMES}/expires")
    validity = f"$(cat {NAMES}/expires) {90 * 86400}"
    watched.on("phone-2", f"mkdir -p {ACME} && echo {validity} >{ACME}/validity")
    # No stack of this lab has failover, either.
    watched.on(
        "phone-2", f"mkdir -p $(dirname {REPORT}) && printf '%s\\n' {HEALTHY_HOME} >{REPORT}"
    )
    of_some = {
        "alertmanager_notifications_failed_total": {""},
        "cloudlet_certificate_days_left": {"phone-2"},
        "cloudlet_certificate_percent_left": {"phone-2"},
        "cloudlet_failover_age_seconds": {"phone-2"},
        "cloudlet_standby_lateness": {"phone-2"},
        "cloudlet_store_used_percent": {"phone-2"},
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


def test_the_owner_hears_of_everything_that_is_wrong_and_of_nothing_else(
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
