"""What phones measure for node exporter, and the page that shows the last day."""

from __future__ import annotations

import json
import re
import subprocess
import time
from pathlib import Path

import pytest

from components.names import site
from components.names.proxy import Route
from components.remote import shell
from tests.support.needed_programs import needed

pytestmark = pytest.mark.integration


FILES = Path(__file__).parents[3] / "stacks" / "monitoring"
TASKS = [
    {
        "phone": "phone-1",
        "address": "10.0.0.1",
        "service": "shop_web",
        "page_8888": "The <shop>",
        "page_15672": 'Rab"bitMQ',
    },
    {"phone": "phone-2", "address": "10.0.0.2", "service": "web"},
    {"phone": "phone-3", "address": "10.0.0.3", "service": "portainer", "page_9000": "Portainer"},
]


def answer(*metrics: dict[str, str], values: str = '"value":[1000.5,"1"]') -> str:
    """Prometheus's answer with one value of each metric."""
    found = ",".join(
        f'{{"metric":{json.dumps(one, separators=(",", ":"))},{values}}}' for one in metrics
    )
    return f'{{"status":"success","data":{{"resultType":"vector","result":[{found}]}}}}'


class Container:
    """A folder that the scripts take for node exporter's container."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        (folder / "bin").mkdir()
        # The image has only BusyBox.
        (folder / "applets").mkdir()
        subprocess.run([needed("busybox"), "--install", "-s", folder / "applets"], check=True)
        self.program("chroot", 'program=${2##*/}; shift 2; exec "$program" "$@"')

    def program(self, name: str, body: str) -> None:
        file = self.folder / "bin" / name
        file.write_text(f"#!/bin/sh\n{body}\n")
        file.chmod(0o755)

    def write(self, path: str, text: str) -> None:
        file = self.folder / "host" / path
        file.parent.mkdir(parents=True, exist_ok=True)
        file.write_text(text)

    def run(self, script: str, **environment: str) -> str:
        done = subprocess.run(
            ["sh"],
            input=script.replace("/host/", f"{self.folder}/host/"),
            env={"PATH": f"{self.folder}/bin:{self.folder}/applets", **environment},
            capture_output=True,
            text=True,
            timeout=20,
            check=True,
        )
        return done.stdout


@pytest.fixture
def container(tmp_path: Path) -> Container:
    return Container(tmp_path)


def measured(container: Container) -> list[str]:
    """One measurement."""
    script = (FILES / "measure.sh").read_text()
    return container.run(script[: script.index("\nkeep_measuring &")] + "\nmeasure\n").splitlines()


def test_the_hottest_sensor_of_the_processor_counts(container: Container) -> None:
    for program in ("wget", "nslookup", "nmcli"):
        container.program(program, "exit 1")
    sensors = {"cpu0-thermal": 98500, "cpu1-thermal": 101200, "pm8150-ibat": 450000, "cpu2": None}
    for number, (kind, value) in enumerate(sensors.items()):
        container.write(f"sys/class/thermal/thermal_zone{number}/type", f"{kind}\n")
        if value:
            container.write(f"sys/class/thermal/thermal_zone{number}/temp", f"{value}\n")
    assert "cloudlet_processor_celsius 101" in measured(container)


def test_a_manager_measures_the_days_until_its_certificate_expires(container: Container) -> None:
    for program in ("wget", "nslookup", "nmcli"):
        container.program(program, "exit 1")
    container.write("var/lib/cloudlet/names/expires", f"{time.time() + 12.5 * 86400:.0f}\n")
    assert "cloudlet_certificate_days_left 12" in measured(container)


def test_a_manager_with_acme_measures_how_much_life_its_certificate_has_left(
    container: Container,
) -> None:
    for program in ("wget", "nslookup", "nmcli"):
        container.program(program, "exit 1")
    container.write("var/lib/cloudlet/acme/validity", f"{time.time() + 86400:.0f} {6 * 86400}\n")
    assert "cloudlet_certificate_percent_left 16" in measured(container)


@pytest.mark.parametrize("age", [0, 600, -600, None])
def test_only_a_recent_report_of_the_scheduler_counts(container: Container, age) -> None:
    for program in ("wget", "nslookup", "nmcli"):
        container.program(program, "exit 1")
    assert not any("cloudlet_scheduler" in line for line in measured(container))
    container.write("var/lib/cloudlet/run-jobs", "")
    if age is not None:
        container.write("run/cloudlet-jobs", f"{time.time() - age:.0f}\nnotes_dump yes no\n")
    recent = [
        'cloudlet_job_failed{service="notes_dump"} 1',
        'cloudlet_job_late{service="notes_dump"} 0',
        "cloudlet_scheduler_reports 1",
    ]
    lines = [line for line in measured(container) if re.match("cloudlet_(job|scheduler)", line)]
    assert lines == (recent if age == 0 else ["cloudlet_scheduler_reports 0"])


def test_a_battery_value_that_cannot_be_read_hides_no_other(container: Container) -> None:
    for program in ("wget", "nslookup", "nmcli"):
        container.program(program, "exit 1")
    supplies = {
        "battery": {"type": "Battery", "capacity": 17, "voltage_now": 3987000},
        "charger": {"type": "USB", "health": "Unspecified failure", "online": 1},
        "second": {"type": "Battery", "temp": -55, "capacity": "unknown"},
    }
    for supply, files in supplies.items():
        for name, value in files.items():
            container.write(f"sys/class/power_supply/{supply}/{name}", f"{value}\n")
    # As on a Nexus 5, it opens, but reading fails.
    (container.folder / "host/sys/class/power_supply/battery/temp").mkdir()
    lines = [line for line in measured(container) if line.startswith("node_power_supply_")]
    assert [line.removeprefix("node_power_supply_") for line in lines] == [
        'capacity{power_supply="battery"} 17',
        'voltage_volt{power_supply="battery"} 3.987',
        'info{power_supply="battery",type="Battery",status="",health=""} 1',
        'online{power_supply="charger"} 1',
        'info{power_supply="charger",type="USB",status="",health="Unspecified failure"} 1',
        'temp_celsius{power_supply="second"} -5.5',
        'info{power_supply="second",type="Battery",status="",health=""} 1',
    ]


def test_a_phone_reports_what_node_exporter_cannot_see(container: Container) -> None:
    container.program("nmcli", "printf '%s\\n' ' :71' '*:48'")
    container.program("date", "echo 1012")
    container.program(
        "nslookup",
        "printf '%s\\n' 'Server: 127.0.0.11' 'Address: 127.0.0.11:53' '' "
        "'Name: tasks.node-exporter' 'Address: 10.0.1.2' "
        "'Name: tasks.node-exporter' 'Address: 10.0.1.3'",
    )
    scalar = '{"status":"success","data":{"resultType":"scalar","result":[1000.5,"1000.5"]}}'
    container.program(
        "wget",
        f"case $* in *'time()'*) echo '{scalar}' ;; *api*) echo '{answer(*TASKS)}' ;;\n"
        "*10.0.0.3:9000*) echo '  HTTP/1.1 500 Internal Server Error' >&2; exit 1 ;;\n"
        "*10.0.0.1:8888*) echo '  HTTP/1.1 401 Unauthorized' >&2; exit 1 ;; *) exit 1 ;; esac",
    )
    container.write("sys/block/mmcblk0/device/life_time", "0x02 0x0a\n")
    copies = "var/lib/cloudlet/copies"
    container.write("var/lib/cloudlet/name", "phone-3\n")
    container.write(f"{copies}/settings", "COPIES=2\nEVERY=100\n")
    container.write(f"{copies}/in_use", "shop_data shop_data@phone-3\n")
    container.write(f"{copies}/status/shop_data@phone-3", "tried=1000\nmade=712\n")
    assert measured(container) == [
        "cloudlet_wifi_signal_percent 48",
        "cloudlet_clock_ahead_seconds 12",
        "cloudlet_flash_worn_percent 100",
        "cloudlet_phones_found 2",
        'cloudlet_copy_age_periods{volume="shop_data@phone-3"} 3',
        'cloudlet_page_answers{page="Rab",on="phone-1"} 0',
        'cloudlet_page_answers{page="The <shop>",on="phone-1"} 1',
        'cloudlet_page_status{page="The <shop>",on="phone-1",service="shop_web"} 401',
        'cloudlet_page_status{page="Portainer",on="phone-3",service="portainer"} 500',
    ]


@pytest.mark.parametrize(("phones", "answers"), [(1, ["0"]), (2, [])])
def test_only_a_lone_phone_judges_whether_its_own_page_answers(container, phones, answers):
    container.write("var/lib/cloudlet/name", "phone-3\n")
    container.program("nmcli", "exit 1")
    container.program("nslookup", "echo Name: task; echo Address: 10.0.1.2\n" * phones)
    container.program("wget", f"case $* in *job=*) echo '{answer(TASKS[2])}' ;; *) exit 1 ;; esac")
    assert [line.split()[-1] for line in measured(container) if "_page_" in line] == answers


def test_a_manager_asks_its_own_proxy_for_each_hostname_that_is_not_stopped(container):
    sites = {
        f"{name}.local": [Route(name=name, service=f"{name}_web", port=80, title="")]
        for name in ("wiki", "hung", "off")
    }
    text = site.caddyfile("lab.local", sites, logins={})
    (wiki,) = re.findall(r"# Probe: (\S+) wiki", text)
    container.write("var/lib/cloudlet/names/Caddyfile", text)
    container.write("var/lib/cloudlet/names/stopped/off_web", "")
    container.write("var/lib/cloudlet/name", "phone-1\n")
    for name in ("nmcli", "nslookup"):
        container.program(name, "exit 1")
    container.program("ip", "echo 'default via 172.18.0.1 dev eth1'")
    container.program(
        "wget", f"case $* in *//172.18.0.1/*'Host: {wiki}') echo '  HTTP/1.1 503 No' >&2 ;; esac"
    )
    assert [line for line in measured(container) if "_page_" in line] == [
        'cloudlet_page_answers{page="wiki.local",on="phone-1"} 1',
        'cloudlet_page_status{page="wiki.local",on="phone-1",service="wiki_web"} 503',
        'cloudlet_page_answers{page="hung.local",on="phone-1"} 0',
    ]


def backup_alert(container, failed, places=""):
    """The reason in the alert for a backup's status, or None."""
    copies = "var/lib/cloudlet/copies"
    phones = "".join(f"phone-{n} sftp://cloudlet-copies@10.0.0.{n}/volumes\n" for n in (2, 3, 4))
    container.write(f"{copies}/places", f"nas.example sftp://me@nas.example/private\n{phones}")
    container.write(f"{copies}/settings", "EVERY=100\n")
    container.write(f"{copies}/in_use", "data data\n")
    container.write(f"{copies}/status/data", f"tried=9\nmade=7\nplaces={places}\nfailed={failed}\n")
    script = (FILES / "measure.sh").read_text().partition("\nkeep_measuring &")[0]
    printed = container.run(f"{script}\ncopy_ages\n")
    found = re.search(r'(?m)^cloudlet_copy_failed\{volume="data",reason="([^"]*)"\} 1$', printed)
    return found and found[1]


UNKNOWN = "an error that only `make status` shows"


@pytest.mark.parametrize(
    ("failed", "places", "reason"),
    [
        ("", "phone-2", None),
        ("phone-2: it does not answer", "phone-3", None),
        ("phone-2: it does not answer", "", "phone-2 does not answer"),
        ("nas.example: it does not answer", "phone-3", "the backup server does not answer"),
        ("phone-2: its disk is full, or would be: it has 3 MB", "", "phone-2 has a full disk"),
        ('phone-2: Fatal: "hunter2"; hunter2: it refuses \\', "", UNKNOWN),
        ("hunter2: its disk is full", "phone-3", UNKNOWN),
        (
            "; ".join(f"phone-{n}: hunter2 the command that copies data failed" for n in (2, 3)),
            "",
            "its backup command has failed",
        ),
        (
            "phone-2: its disk is full; phone-3: its copies are locked; the lock; phone-4: other",
            "",
            "phone-2 has a full disk; phone-3 has locked backups",
        ),
    ],
)
def test_a_failed_backup_has_its_cause_and_none_of_its_text(container, failed, places, reason):
    assert backup_alert(container, failed, places) == reason


def test_an_alert_knows_each_reason_that_a_phone_gives_for_restic(container):
    script = shell.text("include/restic.sh")
    functions = re.findall(r"(?ms)^(?:refusal|reason)\(\) \{$.*?^\}$", script)
    reasons = re.findall(r'echo "([a-z].*)"', "".join(functions))
    reasons += re.findall(r"""(?m)^(?:DAMAGED|CANNOT_WRITE|UNOPENABLE)=.(.*).$""", script)
    assert len(reasons) > 15
    assert not [it for it in reasons if backup_alert(container, f"phone-2: {it}") == UNKNOWN]


@pytest.mark.parametrize(("ends", "has_ended"), [("2001-01-31", 1), ("2999-01-31", 0), ("", 0)])
def test_a_phone_reports_the_age_of_its_updates_and_of_its_last_check(container, ends, has_ended):
    for name in ("nmcli", "wget", "nslookup"):
        container.program(name, "exit 1")
    known, oldest = (f"{time.time() - days * 86400:.0f}" for days in (2.5, 31.5))
    folder = "var/lib/cloudlet/packages"
    container.write(f"{folder}/state", f"packages_known={known}\npackages_oldest={oldest}\n")
    container.write(f"{folder}/release", f'release_name=Old "OS"\nrelease_ends={ends}\n')
    assert measured(container)[1:] == [
        "cloudlet_updates_unchecked_days 2",
        "cloudlet_updates_pending_days 31",
        *['cloudlet_release_ended{release="Old OS"} 1'] * has_ended,
    ]


def test_a_phone_without_wifi_flash_figures_copies_and_prometheus_reports_the_rest(
    container: Container,
) -> None:
    for name in ("nmcli", "wget", "nslookup"):
        container.program(name, "exit 1")
    assert measured(container) == ["cloudlet_phones_found 0"]


def test_a_32_bit_phone_knows_the_age_of_its_backup_setup_after_2038(container: Container) -> None:
    in_2040 = 2_210_000_000
    for name in ("nmcli", "wget", "nslookup"):
        container.program(name, "exit 1")
    container.program("date", f"echo {in_2040 + 7200}")
    container.program("stat", f"echo {in_2040 - 2**32}")
    container.write("var/lib/cloudlet/copies/settings", "EVERY=3600\n")
    container.write("var/lib/cloudlet/copies/in_use", "data data\n")
    assert 'cloudlet_copy_age_periods{volume="data"} 2' in measured(container)


def test_the_page_has_a_graph_of_each_figure_and_the_alerts(container: Container) -> None:
    now = 1_700_000_000
    values = f'"values":[[{now - 86400},"0"],[{now - 600}.5,"50"],[{now},"1.5e+02"]]'
    alerts = {
        "data": {
            "alerts": [
                {"labels": {"alertname": name}, "annotations": {"summary": text}, "state": state}
                for name, text, state in (
                    ("LabLives", "The lab lives.", "firing"),
                    ("BatteryHot", 'phone-1: "46" °C & <more>', "firing"),
                    ("DiskNearlyFull", "not yet", "pending"),
                )
            ]
        }
    }
    told = json.dumps(alerts, separators=(",", ":"), ensure_ascii=False)
    container.program(
        "date", f'case $* in +%s) echo {now} ;; *) echo "2023-11-14 22:13 UTC" ;; esac'
    )
    container.program(
        "wget",
        f"case $* in *--post-data*alerts) exit 1 ;; *alerts) cat <<'END'\n{told}\nEND\n;; "
        f"*) echo '{answer({'phone': 'phone-1'}, {'phone': 'phone-2'}, values=values)}' ;; esac",
    )
    script = (FILES / "page.cgi").read_text()
    page = container.run(script)
    assert page.startswith("Content-Type: text/html; charset=utf-8\n\n<!doctype html>")
    rows = re.findall(r"<tr><th>(phone-\d)(.*)", page)
    assert [phone for phone, _ in rows] == ["phone-1", "phone-2"]
    for _, cells in rows:
        graphs = re.findall(r'<polyline points="([^"]*)"/></svg> ([^<]*)', cells)
        assert len(graphs) == 6
        # Half of the height, and no line above the top.
        assert graphs[0] == ("0,20.0 143,10.0 144,0.0 ", "150 %")
    assert re.findall("<li>.*", page) == ['<li>phone-1: "46" °C &amp; &lt;more>']
    table = container.run(script, QUERY_STRING="graphs").split("\n\n", 1)[1]
    assert table.startswith("<table")
    assert table.endswith("</table>\n")
    assert table in page


@pytest.mark.parametrize(
    ("record", "role", "figures"),
    [
        (
            "5 a b -",
            "home",
            ["store_used_percent 12", "standby_lateness 0.1", "failover_age_seconds 70"],
        ),
        (
            "5 a - b",
            "home",
            ["store_used_percent 12", "standby_lateness 1", "failover_age_seconds 70"],
        ),
        ("5 b a -", "standby", ["store_used_percent 12"]),
        ("5 b c -", "none", []),
    ],
)
def test_a_phone_reports_its_part_in_a_protected_stack(container, record, role, figures):
    for name in ("nmcli", "wget", "nslookup"):
        container.program(name, "exit 1")
    facts = f"stack=s\nrecord={record}\nrole={role}\nlag=30\nlate=300\ntook_over=70\nused=12\n"
    container.write("run/cloudlet-failover/s/report", facts)
    expected = ["cloudlet_" + line.replace(" ", '{stack="s"} ') for line in figures]
    assert measured(container) == ["cloudlet_phones_found 0", *expected]
