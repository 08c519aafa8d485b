"""stacks/monitoring.yml: the owner gets a message for what needs him, and otherwise none."""

from __future__ import annotations

import json
import os
import re
import subprocess
from contextlib import ExitStack
from urllib.parse import quote

import pytest
import yaml

from tests.support.lab.copies import COPIES_DIR
from tests.support.lab.harness import PHONES, ROOT, Lab, http, python_on, wait_for
from tests.support.lab.monitoring import BATTERY, FLASH
from tests.support.lab.phones import switch
from tests.support.lab.watched_lab import CALM_SECONDS, MESSAGE_SECONDS, MINUTE, holder

pytestmark = pytest.mark.slow

PAGE_PORT = 9091
NAMES = "/var/lib/cloudlet/names"
ACME = "/var/lib/cloudlet/acme"
REPORT = "/run/cloudlet-failover/notes/report"
HEALTHY_HOME = "stack=notes 'record=5 a b -' role=home lag=30 late=300 took_over=86400 used=12"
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
WIFI_SIGNAL = """
sed -i 's/"signal": %d/"signal": %d/' /usr/local/lib/phone/networks.json
nmcli radio wifi off; nmcli radio wifi on
"""
PROCESSOR = "/sys/class/thermal/thermal_zone0/temp"
OF_FEATURES = f"""
mkdir -p {NAMES} {ACME} $(dirname {REPORT})
date -d 2099-01-01 +%s >{NAMES}/expires
echo $(cat {NAMES}/expires) {90 * 86400} >{ACME}/validity
printf '%s\\n' {HEALTHY_HOME} >{REPORT}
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


def queries() -> set[str]:
    """The series in the alerts' rules, and the queries of Grafana's graphs."""
    rules = yaml.safe_load((ROOT / "stacks/monitoring/rules.yml").read_text())["groups"]
    asked = {
        f"{series}}}" if series.startswith("up{") else series
        for group in rules
        for rule in group["rules"]
        for series in re.findall(r'(?:node|cloudlet|alertmanager)_\w+|up\{job="\w+"', rule["expr"])
    }
    assert len(asked) > 12
    dashboard = json.loads((ROOT / "stacks/grafana/phones.json").read_text())
    return asked | {target["expr"] for panel in dashboard["panels"] for target in panel["targets"]}


def megabytes(*options: str) -> dict[str, int]:
    return {
        phone: int(subprocess.check_output(python_on(phone, "memory.py", "monitoring", *options)))
        for phone in PHONES
    }


def replaced(phone: str, file: str, text: str) -> tuple[str, str, str]:
    saved = f"/var/tmp/saved{file.replace('/', '-')}"
    return phone, f"cat {file} >{saved}; echo {text} >{file}", f"cat {saved} >{file}; rm {saved}"


def faults(stack: str) -> dict[tuple[str, str], tuple[str, str, str]]:
    """For each alert: a phone, and the commands that cause and end the fault there."""
    made = f"sed -i 's/^made=.*/made='%s/ {COPIES_DIR}/status/{stack}_data"
    clock = "cat /var/tmp/date >/usr/bin/date"
    disk = "umount /srv/small; losetup -d $(cat /var/tmp/loop); rm /var/tmp/small"
    page = TASK % "page"
    return {
        ("BatteryHot", "phone-2"): replaced("phone-2", f"{BATTERY}/temp", "481"),
        ("ProcessorHot", "phone-4"): replaced("phone-4", PROCESSOR, "91000"),
        ("ClockWrong", "phone-2"): ("phone-2", WRONG_CLOCK, clock),
        ("BatteryLow", "phone-3"): replaced("phone-3", f"{BATTERY}/capacity", "19"),
        ("BatteryBroken", "phone-1"): replaced("phone-1", f"{BATTERY}/health", "Dead"),
        ("FlashWorn", "phone-1"): replaced("phone-1", FLASH, "0x0a 0x01"),
        ("WifiWeak", "phone-2"): ("phone-2", WIFI_SIGNAL % (82, 21), WIFI_SIGNAL % (21, 82)),
        ("CopyLate", "phone-4"): ("phone-4", made % 1, made % "$(date +%s)"),
        # The page's task runs and answers nobody.
        ("PageSilent", "phone-1"): ("phone-1", f"kill -STOP {page}", f"kill -CONT {page}"),
        ("MemoryNearlyFull", "phone-3"): ("phone-3", FULL_MEMORY, "umount /srv/memory"),
        # With OpenRC, a running task does not see a new mount.
        ("DiskNearlyFull", "phone-3"): ("phone-3", FULL_DISK, disk),
    }


@pytest.fixture(scope="class")
def with_all_features(watched):
    """This lab has no names and no failover, so phone-2 gets the files that those would write."""
    watched.on("phone-2", OF_FEATURES)
    # A phone looks for new volumes to copy at its start, and then only every five minutes.
    for phone in ("phone-1", "phone-4"):
        for action in ("stop", "start"):
            switch(watched, phone, action, "cloudlet-copies")
    yield
    watched.on("phone-2", f"rm -r {NAMES} {ACME} $(dirname {REPORT})")


@pytest.mark.usefixtures("with_all_features")
class TestAWatchedLab:
    def test_every_query_of_the_alerts_and_graphs_has_data(self, watched, own_stack):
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
            # These exist only during their fault.
            "cloudlet_copy_failed": set(),
            "cloudlet_release_ended": set(),
        }
        watched.operations("upgrade", "--list").ok()
        for query in sorted(queries()):
            wanted = of_some.get(query, set(PHONES))
            assert wait_for(
                lambda query=query, wanted=wanted: measured(watched, query, "phone") == wanted,
                8 * MINUTE,
            ), f"{query}: {measured(watched, query, 'phone')}"
        own = ("node-exporter", "prometheus", "alertmanager", "page")
        services = ("web", "keeper", *(f"monitoring_{name}" for name in own))
        running = measured(watched, 'up{job="tasks", state="running"}', "service")
        assert running == {f"{own_stack.name}_{name}" for name in services}

    def test_the_page_and_status_have_six_graphs_for_each_phone(self, watched, tmp_path):
        written = tmp_path / "lab.html"
        watched.operations("status", "--html", str(written)).ok()
        graph = r'<td><svg[^>]*><polyline points="\d[^"]*"/></svg> \d'
        for page in (http(PAGE_PORT, "/")[1], written.read_text()):
            rows = re.findall(r"<tr><th>(phone-\d)(.*)", page)
            assert [phone for phone, _ in rows] == list(PHONES)
            assert [len(re.findall(graph, cells)) for _, cells in rows] == [6] * len(PHONES)

    def test_the_page_has_each_phones_charge_even_if_its_root_is_private(self, watched):
        assert watched.on("phone-1", "findmnt -n -o PROPAGATION /") == "private\n"
        charges = re.findall(r"<th>(phone-\d)<td><svg.*?</svg> (\d+) %", http(PAGE_PORT, "/")[1])
        assert dict(charges) == dict.fromkeys(PHONES, "87")

    def test_a_healthy_lab_sends_only_life_signs_and_needs_little_memory(self, watched, owner):
        print("MB with the code that only a start needs:", megabytes())
        # The kernel drops only what it has written to the disk.
        os.sync()
        megabytes("--drop-code")
        assert not wait_for(lambda: owner.told, CALM_SECONDS or 4 * MINUTE), owner.told
        assert len(owner.signs) >= CALM_SECONDS // 360 + 1
        assert set(owner.signs) == {"LabLives"}
        used = megabytes()
        print("MB in use:", used)
        assert 0 < used.pop("phone-4") < 30
        assert max(used.values()) < 120

    def test_the_owner_hears_of_everything_that_is_wrong_and_of_nothing_else(
        self, watched, own_stack, owner
    ):
        caused = faults(own_stack.name)
        wanted = {*caused, ("MessagesFail", "alertmanager")}
        with ExitStack() as undo:
            owner.refuses.set()
            undo.callback(owner.refuses.clear)
            for phone, cause, end in caused.values():
                print(watched.on(phone, f"{{ {cause}\n}} 2>&1"))
                undo.callback(watched.on, phone, end)
            assert wait_for(lambda: owner.told >= wanted, MESSAGE_SECONDS), wanted - owner.told
            assert owner.told == wanted

    def test_a_stopped_stack_causes_no_alert(self, watched, own_stack, owner):
        services = {f"{own_stack.name}_{name}" for name in ("web", "keeper", "hourly")}
        healthy = 'up{job="tasks", state=~"running|resting"}'
        assert wait_for(lambda: services <= measured(watched, healthy, "service"), MESSAGE_SECONDS)
        watched.operations("stop", own_stack.name, "--yes").ok()
        assert wait_for(
            lambda: not services & measured(watched, 'up{job="tasks"}', "service"), MESSAGE_SECONDS
        )
        assert not wait_for(lambda: services & {place for _, place in owner.told}, 4 * MINUTE)
