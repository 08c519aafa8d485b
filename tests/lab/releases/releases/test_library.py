"""The program of docs/reference/library.md runs in a Pulumi project of its own, from the wheel."""

import json
import re
import shlex

import pytest
import yaml

from tests.lab.support.access import PASSWORD
from tests.lab.support.harness import ROOT, Run, cloudlet, http
from tests.lab.support.installing import wheel, with_our_packages

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]


def block(kind):
    page = (ROOT / "docs/reference/library.md").read_text(encoding="utf-8")
    (text,) = re.findall(rf"^```{kind}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    return text


def test_the_manuals_program_deploys_plans_nothing_more_and_destroys(lab, tmp_path):
    made = with_our_packages(tmp_path)
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", wheel(tmp_path)).ok()
    marked = made.environment.glob("lib/*/site-packages/*/py.typed")
    assert {file.parent.name for file in marked} == {"cloudlet", "components"}

    phone, ssh = lab.value("phones")["phone-1"], lab.value("ssh")
    mirror = lab.value("engine")["registryMirror"]
    runtime = {"name": "python", "options": {"virtualenv": str(made.environment)}}
    config = {
        "own:address": phone["address"],
        "own:ssh": {
            **phone["ssh"],
            "user": ssh["user"],
            "key_file": str(ROOT / ssh["privateKeyFile"]),
        },
        "own:daemon": {
            "registry-mirrors": [mirror],
            "insecure-registries": [mirror.removeprefix("http://")],
        },
    }
    for name, text in {
        "__main__.py": block("python"),
        "hello.yml": block("yaml"),
        "Pulumi.yaml": yaml.safe_dump({"name": "own", "runtime": runtime}),
        "Pulumi.own.yaml": yaml.safe_dump({"config": config}),
    }.items():
        (made.folder / name).write_text(text)

    def pulumi(words) -> Run:
        """Plain Pulumi; the checkout only lends the program and its plugins."""
        folder = shlex.quote(str(made.folder))
        lent = f'eval "$({shlex.join(cloudlet("env"))})"'
        return lab._run(["sh", "-c", f"{lent} && cd {folder} && pulumi {words}"]).ok()

    pulumi("stack init own")
    pulumi(f"config set --secret password {PASSWORD}")
    pulumi("up --yes")
    assert http(8000, "/") == (200, "hello\n")
    service_id = lab.on("phone-1", "docker service inspect -f '{{.ID}}' hello_web").strip()
    assert json.loads(pulumi("stack output --json").output) == {
        "url": f"http://{phone['address']}:8000",
        "services": {"web": service_id},
    }
    pulumi("preview --expect-no-changes")
    pulumi("destroy --yes --skip-preview")
    assert "dockerd" not in lab.on("phone-1", "cat /proc/[0-9]*/comm || true")
