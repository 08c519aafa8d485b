"""Today's program reads the labs that older releases stored, and plans to replace nothing.

Their phones do not exist, and a plan needs none.
"""

from __future__ import annotations

import base64
import json
import re
from pathlib import Path

import dill
import pytest
from pulumi.dynamic.dynamic import serialize_provider

from cloudlet.operations.backup import archive
from tests.support.lab import harness, old_states
from tests.support.lab.harness import BACKUP_PASSPHRASE, Lab
from tests.support.lab.recorded_project import RecordedProject
from tests.support.lab.released import RECORDED
from tests.support.lab.school import RELEASED, School

# What only looked something up, and is not needed with a lock or with this release.
LOOKED_UP = ("cloudlet:Scale::", "cloudlet:Image::", "cloudlet:KeptNetwork::")
# Steps that later releases have. They restart no task.
NEWER_STEPS = (
    "-programs",
    "-phones-only",
    "::swarm-encryption",
    "::swarm-end",
    "::images",
    "-locked-images",
    "-drain",
    "-shared-secret",
    "-shared-config",
    "-image-cleanup",
    "::volumes",
    "::volume-labels",
    "-copies",
    "::backup-password",
)
# In the third release, these were dynamic resources. They become commands.
DYNAMIC_STEPS = ("::phone-1-engine", "::phone-1-network", "::phone-1-wifi")


def assert_nothing_is_replaced(lab, *, services, contents, renewed=()):
    output = lab.pulumi("preview", "--json", "--show-sames").ok().output
    steps = json.loads(output[output.index("{\n") :])["steps"]
    running = [step for step in steps if "docker:index/service:Service::" in step["urn"]]
    assert [step["op"] for step in running] == ["same"] * services
    stored = [step for step in steps if re.search(":(Secret|ServiceConfig)::", step["urn"])]
    assert [step["op"] for step in stored] == ["same"] * contents
    others = {step["urn"]: step["op"] for step in steps if step["op"] not in ("same", "update")}
    known = (*LOOKED_UP, *NEWER_STEPS, *renewed)
    assert {urn: op for urn, op in others.items() if not any(one in urn for one in known)} == {}
    return output


@pytest.mark.promise("old-states")
def test_the_first_releases_state_file_and_lock_plan_nothing_new_and_no_end_of_what_runs(
    tmp_path: Path,
) -> None:
    backup = archive.read(RECORDED / "backup.tar.gz.age", lambda: BACKUP_PASSPHRASE)
    lab = Lab(tmp_path)
    where = "stacks/dev.lock.yml"
    assert where in backup.configuration
    lab.config.write_text(backup.configuration.replace(where, str(RECORDED / "lock.yml")))
    # As CHANGELOG.md says, for those who keep their Portainer.
    tag = "cloudlet:stacks.portainer.variables.PORTAINER_TAG"
    lab.pulumi("config", "set", "--path", tag, "2.33.6").ok()
    state = tmp_path / "state.json"
    state.write_text(json.dumps(backup.state))
    lab.pulumi("stack", "import", "--file", str(state)).ok()
    # The state has this value as plain text, and the variable TOKEN encrypted.
    greeting = "cloudlet:stacks.garden.variables.GREETING"
    lab.pulumi("config", "set", "--secret", "--path", greeting, "hello").ok()
    output = assert_nothing_is_replaced(lab, services=5, contents=3)
    assert {*re.findall("did not treat (.*?) as secret", output)} == {"environment.GREETING"}
    services = {"portainer_agent", "portainer_portainer"}
    services |= {"garden_page", "garden_well", "garden_bird"}
    assert {*re.findall(r"(\w+): restarts once", output)} == services
    printed = lab.operations("preview", "--json").output
    items = json.JSONDecoder().raw_decode(printed, printed.index("{\n"))[0]["items"]
    restarted = (item for item in items if item["kind"] == "service" and item["effects"])
    assert {f"{item['stack']}_{item['name']}" for item in restarted} == services


@pytest.mark.promise("old-states")
@pytest.mark.parametrize("state", old_states.RELEASES)
def test_a_later_releases_state_plans_no_change_of_what_runs(tmp_path, state):
    lab = School(tmp_path, state, old_states.STORED)
    renewed = DYNAMIC_STEPS if state.startswith("third") else ()
    assert_nothing_is_replaced(lab, services=2, contents=2, renewed=renewed)


@pytest.mark.promise("old-states")
def test_the_fifth_releases_state_plans_no_replacement(tmp_path):
    assert_nothing_is_replaced(School(tmp_path, RELEASED), services=12, contents=2)


@pytest.mark.promise("old-states")
def test_the_seventh_releases_state_with_an_own_stack_restarts_no_service(tmp_path, monkeypatch):
    lab = RecordedProject(tmp_path, old_states.SEVENTH, old_states.OWN_PROGRAM)
    assert [it for it in lab.plan("state")["items"] if it["stack"]] == []
    lab.environment["PYTHONPATH"] = str(harness.ROOT)
    monkeypatch.setattr(harness, "ROOT", lab.folder)
    assert_nothing_is_replaced(lab, services=6, contents=4)


def rename_providers(lab):
    """Gives each provider in the state its present module name. Returns how many had another."""
    file = lab.folder / "renamed.json"
    lab.pulumi("stack", "export", "--show-secrets", "--file", str(file)).ok()
    state, renamed = json.loads(file.read_text()), 0
    for resource in state["deployment"]["resources"]:
        for side in ("inputs", "outputs"):
            if secret := resource.get(side, {}).get("__provider"):
                provider = dill.loads(base64.b64decode(json.loads(secret["plaintext"])))
                present = json.dumps(serialize_provider(provider))
                renamed += present != secret["plaintext"]
                secret["plaintext"] = present
    file.write_text(json.dumps(state))
    lab.pulumi("stack", "import", "--file", str(file)).ok()
    return renamed


@pytest.mark.promise("old-states")
def test_a_providers_former_module_name_changes_no_plan(tmp_path):
    def planned():
        output = lab.pulumi("preview", "--json", "--show-sames").ok().output
        steps = json.loads(output[output.index("{\n") :])["steps"]
        return sorted((step["urn"], step["op"]) for step in steps), lab.preview("--json").stdout

    lab = School(tmp_path)
    steps, plan = planned()
    assert {op for urn, op in steps if "cloudlet:Rollout::" in urn} == {"same"}
    assert json.loads(plan)["errors"] == []
    assert rename_providers(lab)
    assert planned() == (steps, plan)
