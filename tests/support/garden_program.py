"""Runs the program for a lab with the stack of tests/upgrade/garden, and prints what it registers.

`PYTHONPATH=.` names the checkout whose program runs: in the first release's, with that folder
copied into it, this printed tests/upgrade/first/registered.json.
"""

from __future__ import annotations

import json
import re
import runpy
import tempfile
from pathlib import Path
from typing import Any

import pulumi

from tests.support.keys import private_key
from tests.support.recorder import Made, run

SECRET = ("cloudlet:password", "cloudlet:wifiPassword", "cloudlet:secrets")
CONFIGURATION: dict[str, Any] = {
    "cloudlet:phones": {
        "phone-1": {"address": "10.0.0.1", "role": "manager"},
        "phone-2": {"address": "10.0.0.2", "role": "worker", "labels": {"storage": "true"}},
    },
    "cloudlet:wifi": {"ssid": "cloudlet", "forget": ["ut-public"]},
    "cloudlet:password": "1234",
    "cloudlet:wifiPassword": "my-secure-password",
    "cloudlet:secrets": {"GARDEN_KEY": "under-the-stone", "GARDEN_TOKEN": "two-lumps"},
    "cloudlet:registry": {"phone": "phone-2"},
    "cloudlet:stacks": {"garden": {"file": "tests/upgrade/garden/garden.yml"}},
    "cloudlet:entryAddress": "10.0.0.1",
    "cloudlet:routing": "host",
}


def registered() -> dict[str, Any]:
    """By type and name: what of the inputs decides whether something running is touched."""
    with tempfile.TemporaryDirectory() as folder:
        key = private_key(Path(folder) / "key")
        ssh = {"user": "cloudlet", "privateKeyFile": str(key)}
        values = {
            name: value if isinstance(value, str) else json.dumps(value)
            for name, value in (CONFIGURATION | {"cloudlet:ssh": ssh}).items()
        }
        pulumi.runtime.set_all_config(values, [name for name in values if name in SECRET])
        pulumi.require_pulumi_version = lambda *_: None
        recorder, _ = run(lambda: runpy.run_path("__main__.py"))
    return {f"{made.type} {_first_name(made)}": _deciding(made) for made in recorder.made}


def _first_name(made: Made) -> str:
    """Pulumi's mocks hide aliases; tests/lab/releases/releases/test_recorded_lab.py proves them."""
    has_alias = made.type.endswith((":Secret", ":ServiceConfig"))
    return re.sub(r"-[0-9a-f]{8}$", "", made.name) if has_alias else made.name


def _deciding(made: Made) -> Any:
    if made.type.endswith(":Service"):
        return made.inputs["name"]
    if made.type.endswith(":Rollout"):
        # The service's own digest, which the first release called by another name.
        return made.inputs.get("file_digest") or made.inputs["spec_digest"]
    return made.inputs if made.type.startswith("docker:") else None


if __name__ == "__main__":
    print(json.dumps(registered(), indent=1, sort_keys=True))
