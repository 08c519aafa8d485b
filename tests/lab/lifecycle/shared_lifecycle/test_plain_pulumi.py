"""Pulumi's own commands work on a lab, and on the program of docs/reference/library.md."""

import json
import re
import shlex

import pytest
import yaml

from tests.lab.support.access import PASSWORD
from tests.lab.support.harness import ROOT, Run, cloudlet
from tests.lab.support.installing import wheel, with_our_packages
from tests.lab.support.spare_phones import FIRST as PHONE

pytestmark = pytest.mark.slow


def block(kind):
    page = (ROOT / "docs/reference/library.md").read_text(encoding="utf-8")
    (text,) = re.findall(rf"^```{kind}\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    return text


@pytest.mark.promise("plain-pulumi")
def test_pulumis_own_up_finds_nothing_to_change_in_a_lab_and_prints_its_outputs(lab):
    swarm_id = lab.on("phone-1", "docker info --format '{{.Swarm.Cluster.ID}}'")
    script = f"""
        eval "$({shlex.join(lab.command("env"))})"
        pulumi up --yes --skip-preview --expect-no-changes --stack {lab.stack} \\
            --config-file {shlex.quote(str(lab.config))}
        pulumi stack output swarmId --stack {lab.stack}
    """
    assert lab._run(["sh", "-ec", script]).ok().output.endswith(swarm_id)


@pytest.mark.promise("plain-pulumi")
def test_the_manuals_program_runs_from_the_wheel_in_a_project_of_its_own(lab, spare, tmp_path):
    made = with_our_packages(tmp_path)
    made.run("python", "-m", "pip", "install", "--no-deps", "--no-index", wheel(tmp_path)).ok()
    marked = made.environment.glob("lib/*/site-packages/*/py.typed")
    assert {file.parent.name for file in marked} == {"cloudlet", "components"}

    phone, ssh = spare.value("phones")[PHONE], spare.value("ssh")
    mirror = spare.value("engine")["registryMirror"]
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
        return spare._run(["sh", "-c", f"{lent} && cd {folder} && pulumi {words}"]).ok()

    pulumi("stack init own")
    pulumi(f"config set --secret password {PASSWORD}")
    pulumi("up --yes")
    assert lab.on("phone-1", f"curl -fsS --max-time 10 http://{phone['address']}:8000") == "hello\n"
    service_id = spare.on(PHONE, "docker service inspect -f '{{.ID}}' hello_web").strip()
    assert json.loads(pulumi("stack output --json").output) == {
        "url": f"http://{phone['address']}:8000",
        "services": {"web": service_id},
    }
    pulumi("preview --expect-no-changes")
    pulumi("destroy --yes --skip-preview")
    assert "dockerd" not in spare.on(PHONE, "cat /proc/[0-9]*/comm || true")
