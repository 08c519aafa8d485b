"""A lab of the first release under today's code: nothing is made anew.

`git pull && make up` is the upgrade. The release's own code comes out of git's history and fills
phones of its own; what follows is what its owner would do.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from typing import Any

import pytest

from tests.support.lab import marker_stack, released
from tests.support.lab.harness import ROOT, Lab
from tests.support.lab.phones import docker_inventory, snapshot
from tests.support.lab.released import KINDS

pytestmark = pytest.mark.slow

# All of them have an id that another one of the same name has not.
OBJECTS = ("service", "network", "secret", "config", "node")


@dataclass(frozen=True, kw_only=True)
class Upgrade:
    """The same lab before and after today's `up`; ``plan`` is the preview between the two."""

    lab: Lab
    found: Mapping[str, Mapping[str, str]]
    before: Mapping[str, Any]
    plan: list[dict[str, Any]]
    printed: str
    after: Mapping[str, Any]


@pytest.fixture(scope="module")
def upgrade(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Upgrade]:
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("first") / "code")
    shutil.copytree(ROOT / released.GARDEN, code / released.GARDEN)
    lab = Lab(tmp_path_factory.mktemp("lab"))
    try:
        released.bare_phones(lab)
        found = state_of_phones(lab)
        with released.at_work(code):
            released.first_up(lab)
        allow_two_writers(lab)
        before = in_swarm(lab)
        plan = planned(lab)
        printed = lab.up().ok().output
        yield Upgrade(
            lab=lab, found=found, before=before, plan=plan, printed=printed, after=in_swarm(lab)
        )
    finally:
        lab.lab("down", "--keep-images").ok()


def allow_two_writers(lab: Lab) -> None:
    """The manual's upgrade step for `well`, whose two replicas write to one volume."""
    file = shutil.copytree(ROOT / released.GARDEN, lab.folder / "garden") / "garden.yml"
    replicas, label = "      replicas: 2\n", '      labels: {cloudlet.one-writer: "false"}\n'
    file.write_text(file.read_text().replace(replicas, replicas + label))
    with marker_stack.editing(lab, "stacks") as stacks:
        stacks["garden"]["file"] = str(file)


def state_of_phones(lab: Lab) -> dict[str, dict[str, str]]:
    return {phone: {**docker_inventory(lab, phone), **snapshot(lab, phone)} for phone in KINDS}


def in_swarm(lab: Lab) -> dict[str, Any]:
    """Every object's id, by its kind."""
    ids = {kind: sorted(lab.on("phone-1", f"docker {kind} ls -q").split()) for kind in OBJECTS[1:]}
    services = lab.on("phone-1", "docker service ls --format '{{.ID}} {{.Name}}'").splitlines()
    return {"service": sorted(services), **ids}


def planned(lab: Lab) -> list[dict[str, Any]]:
    """The steps of a preview."""
    output = lab.pulumi("preview", "--json").ok().output
    return json.loads(output[output.index("{\n") :])["steps"]


def test_an_upgrade_replaces_no_resource(upgrade: Upgrade) -> None:
    assert [step["urn"] for step in upgrade.plan if "replace" in step["op"]] == []


def test_an_upgrade_names_the_restart_of_each_service(upgrade: Upgrade) -> None:
    services = {line.split()[1] for line in upgrade.before["service"]}
    assert {*re.findall(r"(\w+): restarts once", upgrade.printed)} == services


@pytest.mark.parametrize("kind", OBJECTS)
def test_what_the_swarm_has_keeps_its_identity(upgrade: Upgrade, kind: str) -> None:
    assert upgrade.before[kind]
    assert upgrade.after[kind] == upgrade.before[kind]


def test_the_state_loses_the_variables_that_it_had_as_plain_text(upgrade: Upgrade) -> None:
    lab = upgrade.lab
    assert "GREETING" in lab.export()
    # The command itself would start the phones of the lab dev.
    up = "from cloudlet import lifecycle; exit(lifecycle.up('dev', phones_run=True, yes=True))"
    environment = lab.environment | {"PULUMI_OPTION_CONFIG_FILE": str(lab.config)}
    subprocess.run([sys.executable, "-c", up], cwd=ROOT, env=environment, check=True)
    saved = json.loads(lab.export())["deployment"]["resources"]
    services = [it for it in saved if it["type"] == "docker:index/service:Service"]
    assert services
    assert "GREETING" not in json.dumps(services)


def test_the_next_up_has_nothing_to_do(upgrade: Upgrade) -> None:
    tasks = upgrade.lab.tasks()
    upgrade.lab.pulumi("preview", "--expect-no-changes").ok()
    upgrade.lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    upgrade.lab.pulumi("up", "--yes", "--skip-preview", "--expect-no-changes").ok()
    assert upgrade.lab.tasks() == tasks


def test_down_leaves_every_phone_as_the_first_release_found_it(upgrade: Upgrade) -> None:
    upgrade.lab.destroy().ok()
    left = state_of_phones(upgrade.lab)
    assert {phone: dict(left[phone]) for phone in KINDS} == upgrade.found
