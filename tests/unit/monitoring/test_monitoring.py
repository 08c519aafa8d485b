"""The files of stacks/monitoring: when a message is sent, and where to."""

from __future__ import annotations

import subprocess
from pathlib import Path
from urllib.parse import quote_plus

import pytest
import yaml

from tests.support.needed_programs import needed

pytestmark = pytest.mark.integration


FILES = Path(__file__).parents[3] / "stacks" / "monitoring"
CASES = Path(__file__).with_name("rules_test.yml")


def promtool(*arguments: str | Path) -> None:
    """Prometheus's own program for its files."""
    done = subprocess.run(
        [needed("promtool"), *arguments], capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_each_alert_reports_what_is_wrong_and_only_then() -> None:
    rules = {
        rule["alert"]
        for group in yaml.safe_load((FILES / "rules.yml").read_text())["groups"]
        for rule in group["rules"]
    }
    provoked = {
        case["alertname"]
        for test in yaml.safe_load(CASES.read_text())["tests"]
        for case in test["alert_rule_test"]
        if case.get("exp_alerts")
    }
    assert provoked == rules
    promtool("test", "rules", CASES)


def test_prometheus_accepts_its_configuration() -> None:
    promtool("check", "config", FILES / "prometheus.yml")


def started(
    folder: Path, address: str, life_signs_to: str = ""
) -> subprocess.CompletedProcess[str]:
    """The start of Alertmanager for an address; what it prints is the configuration."""
    (folder / "alerts_to").write_text(address)
    program = folder / "alertmanager"
    program.write_text(f"#!/bin/sh\ncat {folder}/alertmanager.yml\n")
    program.chmod(0o755)
    script = (FILES / "alertmanager.sh").read_text()
    script = script.replace("/run/secrets/", f"{folder}/").replace("/dev/shm/", f"{folder}/")
    return subprocess.run(
        [needed("busybox"), "sh"],
        input=script,
        env={"PATH": f"{folder}:/usr/bin:/bin", "LIFE_SIGNS_TO": life_signs_to},
        capture_output=True,
        text=True,
        timeout=10,
        check=False,
    )


@pytest.mark.parametrize(
    ("address", "receiver"),
    [
        (
            "https://example.org/hook",
            {"webhook_configs": [{"url": "https://example.org/hook"}]},
        ),
        (
            "smtp://me@example.org:it's: @home@smtp.example.org:587",
            {
                "email_configs": [
                    {
                        "to": "me@example.org",
                        "from": "me@example.org",
                        "smarthost": "smtp.example.org:587",
                        "auth_username": "me@example.org",
                        "auth_password": "it's: @home",
                    }
                ]
            },
        ),
    ],
)
def test_messages_go_where_the_one_setting_says(
    tmp_path: Path, address: str, receiver: dict[str, list[dict[str, object]]]
) -> None:
    done = started(tmp_path, address)
    assert done.returncode == 0, done.stderr
    ((kind, (settings,)),) = receiver.items()
    assert yaml.safe_load(done.stdout)["receivers"] == [
        {"name": "owner", kind: [settings | {"send_resolved": True}]},
        {"name": "outside"},
        {"name": "cloudlet-test", kind: [settings | {"send_resolved": False}]},
    ]


@pytest.mark.parametrize(
    ("port", "starttls"), [(465, False), (587, True), (4650, True), (1465, True)]
)
def test_mail_needs_starttls_except_on_the_port_that_begins_with_tls(
    tmp_path: Path, port: int, *, starttls: bool
) -> None:
    done = started(tmp_path, f"smtp://me@example.org:465@smtp.example.org:{port}")
    (mail,) = yaml.safe_load(done.stdout)["receivers"][0]["email_configs"]
    assert mail.get("require_tls", True) is starttls


@pytest.mark.parametrize("query", ["template=alertmanager", "priority=5&tpl=alertmanager"])
def test_a_message_about_many_phones_fits_into_ntfys_limit(tmp_path: Path, query: str) -> None:
    done = started(tmp_path, f"https://example.org/my-lab?{query}")
    (hook,) = yaml.safe_load(done.stdout)["receivers"][0]["webhook_configs"]
    # ntfy's template also prints titles, the instance, the severity, two times and a link's start.
    around = 230
    longest = max(
        len(f"{rule['alert']}{rule['annotations']['summary']}{quote_plus(rule['expr'])}".encode())
        for group in yaml.safe_load((FILES / "rules.yml").read_text())["groups"]
        for rule in group["rules"]
    )
    assert 0 < hook["max_alerts"] * (longest + around) < 4000


def test_monitoring_needs_no_shared_mount_which_phones_with_openrc_lack() -> None:
    services = yaml.safe_load(FILES.with_suffix(".yml").read_text())["services"]
    (root,) = services["node-exporter"]["volumes"]
    assert "propagation" not in root.get("bind", {})


def test_an_address_outside_hears_only_that_the_lab_lives(tmp_path: Path) -> None:
    done = started(tmp_path, "https://example.org/me", "https://hc.example.org/it's-me")
    assert done.returncode == 0, done.stderr
    written = yaml.safe_load(done.stdout)
    (outside,) = written["receivers"][1]["webhook_configs"]
    assert outside == {"url": "https://hc.example.org/it's-me", "send_resolved": False}
    (route,) = [it for it in written["route"]["routes"] if it.get("receiver") == "outside"]
    assert (route["matchers"], route["receiver"]) == (["alertname = LabLives"], "outside")


@pytest.mark.parametrize(
    "addresses",
    [
        ("me@example.org:secret",),
        ("smtp://me@example.org:secret",),
        ("https://example.org/me", "hc.example.org/secret"),
    ],
)
def test_another_address_is_refused_without_being_printed(
    tmp_path: Path, addresses: tuple[str, ...]
) -> None:
    done = started(tmp_path, *addresses)
    assert done.returncode == 1
    assert "https://" in done.stderr
    assert "secret" not in done.stderr
