"""Daily commands read the lab's file and the state by themselves, as Pulumi would."""

from __future__ import annotations

import json
import subprocess
import sys
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import pytest

from cloudlet import lifecycle
from cloudlet.operations import labs, recorded
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from components.remote import logins
from components.remote.ssh import UnreachableError
from components.state import saved_state

HOST_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAI" + 43 * "A"
FILE = f"""
config:
  cloudlet:phones:
    phone-1: {{address: 192.168.8.11, role: manager, hostKey: "{HOST_KEY} root@phone"}}
    phone-2: {{address: 192.168.8.12, role: worker, ssh: {{host: lab.example, port: 2202}}}}
  cloudlet:ssh: {{user: cloudlet, privateKeyFile: ~/.ssh/lab}}
  cloudlet:wifi: {{ssid: school}}
  cloudlet:wifiPassword: {{secure: "v1:a:b"}}
  cloudlet:backupPassword: {{secure: "v1:a:b"}}
  cloudlet:secrets: {{PORTAINER_ADMIN_PASSWORD: {{secure: "v1:a:b"}}}}
"""
RESOURCES = [
    {"type": "pulumi:pulumi:Stack", "outputs": {"phones": {"phone-2": {"hostKey": "a b"}}}},
    {"type": "cloudlet:index:Stack", "urn": "urn::shop"},
    {
        "type": "pulumi-python:dynamic/cloudlet:Compatibility",
        "parent": "urn::shop",
        "inputs": {"stack": "shop", "services": {"web": {}, "agent": {}, "db": {}}},
    },
    *(
        {"type": "pulumi-python:dynamic/cloudlet:Rollout", "parent": "urn::shop", "inputs": inputs}
        for inputs in (
            {"service": "shop_web", "replicas": 2.0},
            {"service": "shop_agent", "replicas": -1.0},
        )
    ),
]


@pytest.fixture
def stack(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> PulumiStack:
    """A lab for which Pulumi must not start."""
    state = tmp_path / ".pulumi/stacks/cloudlet/school.json"
    state.parent.mkdir(parents=True)
    state.write_text(json.dumps({"checkpoint": {"latest": {"resources": RESOURCES}}}))
    (tmp_path / "lab.yaml").write_text(FILE)
    monkeypatch.setenv("PULUMI_BACKEND_URL", tmp_path.as_uri())
    monkeypatch.setattr(PulumiStack, "_call", lambda *words: pytest.fail(f"started {words}"))
    return PulumiStack(name="school", config_file=tmp_path / "lab.yaml")


def test_the_phones_are_found_without_pulumi(stack: PulumiStack) -> None:
    found = labs.open_without_secrets(stack)
    assert [host.name for host in found.managers] == ["phone-1"]
    assert [(host.host, host.port, host.host_key) for host in found.hosts.values()] == [
        ("192.168.8.11", 22, HOST_KEY),
        ("lab.example", 2202, "a b"),
    ]


def test_the_end_of_up_asks_a_remote_backend_for_the_state_once(stack, monkeypatch):
    monkeypatch.setenv("PULUMI_BACKEND_URL", "s3://bucket")
    monkeypatch.setenv("PULUMI_OPTION_CONFIG_FILE", str(stack.file))
    monkeypatch.setattr(lifecycle, "pulumi", lambda *_, **__: 0)
    monkeypatch.setattr(logins, "connect", Mock(side_effect=UnreachableError("off")))
    export = Mock(return_value={"deployment": {"resources": RESOURCES[3:]}})
    monkeypatch.setattr(saved_state, "read", export)
    assert lifecycle.up("school") == 0
    export.assert_called_once()


def test_a_service_is_expected_even_after_a_refresh_has_forgotten_it(stack: PulumiStack) -> None:
    known = recorded.read(stack)
    assert known.stacks == {"shop_web": "shop", "shop_agent": "shop", "shop_db": "shop"}
    assert known.replicas == {"shop_web": 2}


def test_pulumi_reads_a_state_that_is_no_plain_file(stack, monkeypatch) -> None:
    monkeypatch.setenv("PULUMI_BACKEND_URL", "s3://bucket")
    export = Mock(
        return_value=Mock(returncode=0, stdout=json.dumps({"deployment": {"resources": RESOURCES}}))
    )
    monkeypatch.setattr(PulumiStack, "_capture", export)
    assert recorded.read(stack).replicas == {"shop_web": 2}
    export.assert_called_once_with("stack", "export")


@pytest.mark.parametrize(
    "change",
    [
        ("config:", "environment: [school]\nconfig:"),
        ("user: cloudlet", "user: {secure: 'v1:a:b'}"),
        ("role: manager", "role: boss"),
        ("role: manager", "role: worker"),
        ("port: 2202", "port: ssh"),
        ("ssid: school", "ssid: 2026-12-24"),
        ("cloudlet:", "school:"),
        ("config:", "config: ["),
    ],
)
def test_pulumi_reads_a_file_that_is_unusual_or_wrong(stack: PulumiStack, change: Any) -> None:
    stack.file.write_text(FILE.replace(*change))
    with pytest.raises(pytest.fail.Exception, match="'config'"):
        labs.open_without_secrets(stack)


@pytest.mark.integration
def test_up_starts_pulumi_before_it_loads_ssh_or_the_simulator():
    code = "import sys, cloudlet.cli.commands.up; print(*sys.modules)"
    printed = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True)
    assert not {"paramiko", "pydantic", "cloudlet.simulator.docker"} & set(printed.split())


@pytest.mark.parametrize(
    ("modules", "slow"),
    [
        (
            "labs services.ps services.service_lookup services.task_exec services.logs "
            "lifecycle.after_up",
            {"pulumi", "jsonschema", "jinja2"},
        ),
        ("lifecycle.after_up", {"pydantic", "cloudlet.simulator.docker"}),
        ("plan.preview plan.text", {"pulumi", "paramiko", "pydantic"}),
        ("monitoring.health_report", {"pulumi", "jsonschema", "jinja2"}),
    ],
)
@pytest.mark.integration
def test_daily_commands_load_no_slow_library(modules: str, slow: set[str]) -> None:
    names = ", ".join(f"cloudlet.operations.{name}" for name in modules.split())
    code = f"import sys, {names}; print(*sys.modules)"
    printed = subprocess.check_output([sys.executable, "-c", code], cwd=ROOT, text=True)
    assert not slow & set(printed.split())
