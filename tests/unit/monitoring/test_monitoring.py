"""The files of stacks/monitoring: when a message is sent, and where to."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest
import yaml
from needed_programs import needed

FILES = Path(__file__).parents[3] / "stacks" / "monitoring"
CASES = Path(__file__).with_name("rules_test.yml")


def promtool(*arguments: str | Path) -> None:
    """Prometheus's own program for its files."""
    done = subprocess.run(
        [needed("promtool"), *arguments], capture_output=True, text=True, timeout=60, check=False
    )
    assert done.returncode == 0, done.stdout + done.stderr


def test_each_alert_tells_what_is_wrong_and_only_then() -> None:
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
        ["sh"],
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
            "https://ntfy.example.org/my-lab?template=alertmanager",
            {"webhook_configs": [{"url": "https://ntfy.example.org/my-lab?template=alertmanager"}]},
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
                        "send_resolved": True,
                    }
                ]
            },
        ),
    ],
)
def test_messages_go_where_the_one_setting_says(
    tmp_path: Path, address: str, receiver: dict[str, object]
) -> None:
    done = started(tmp_path, address)
    assert done.returncode == 0, done.stderr
    assert yaml.safe_load(done.stdout)["receivers"] == [
        {"name": "owner", **receiver},
        {"name": "outside"},
    ]


def test_an_address_outside_hears_only_that_the_lab_lives(tmp_path: Path) -> None:
    done = started(tmp_path, "https://example.org/me", "https://hc.example.org/it's-me")
    assert done.returncode == 0, done.stderr
    written = yaml.safe_load(done.stdout)
    (outside,) = written["receivers"][1]["webhook_configs"]
    assert outside == {"url": "https://hc.example.org/it's-me", "send_resolved": False}
    (route,) = written["route"]["routes"]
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
