"""CI saves a plan without the SSH key, and an admin applies it. conftest.py covers a new lab."""

import re

import pytest

from tests.support.lab.admins import environment, tasks
from tests.support.lab.pulumi_lab import APP, WORKER, Clone, apply, resources, write_stack
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

NOTES = """
services:
  web: {image: "busybox:1", command: sleep 1d, init: true, volumes: ["./data:/data"]}
"""
# Its image has a VOLUME.
DATABASE = """
services:
  db: {image: "postgres:14-alpine", command: sleep 1d, init: true}
"""


def edit(lab, old, new):
    edited = write_stack(lab, "edited", APP.replace(old, new))
    change_settings(lab, stacks=lab.value("stacks") | {"app": edited})


def refused_for(lab, plan):
    """Returns what differs from the plan, after checking that `up` changed and revealed nothing."""

    def snapshot():
        # Pulumi's dynamic provider comes before the roll call, and only records the settings.
        own = (it for it in resources(lab) if not it["type"].startswith("pulumi:"))
        return {it["urn"]: it.get("modified") for it in own}, tasks(lab)

    before = snapshot()
    refused = apply(lab, plan)
    assert refused.status, refused.output
    assert {*re.findall(r"::([\w-]+) violates plan", refused.output)} == {"roll-call"}, (
        refused.output
    )
    assert not re.search("sesame|PRIVATE KEY|Traceback", refused.output), refused.output
    assert snapshot() == before
    return {*re.findall(r"planned ([\w -]+)\[", refused.output)}


@pytest.mark.promise("saved-plan")
class TestSavedPlan:
    def test_it_applies_to_an_unchanged_lab_once(self, lab, tmp_path):
        before, plan = tasks(lab), Clone(lab, tmp_path).save_plan()
        lab.pulumi("up", "--yes", "--plan", plan).ok()
        assert tasks(lab) == before
        assert refused_for(lab, plan) == {"state"}

    def test_it_applies_the_edit_that_was_reviewed_and_no_other(self, lab, tmp_path):
        edit(lab, 'VERSION: "1"', 'VERSION: "2"')
        plan = Clone(lab, tmp_path).save_plan()
        edit(lab, 'VERSION: "1"', 'VERSION: "sesame"')
        assert refused_for(lab, plan) == {"stack app"}
        assert environment(lab, "app_web")["VERSION"] == "1"
        edit(lab, 'VERSION: "1"', 'VERSION: "2"')
        apply(lab, plan).ok()
        assert environment(lab, "app_web")["VERSION"] == "2"

    def test_it_applies_a_new_compose_folder_and_a_new_label(self, lab, tmp_path):
        (lab.folder / "data").mkdir(exist_ok=True)
        (lab.folder / "data" / "note").write_text("hello")
        notes = {"compose": write_stack(lab, "notes", NOTES)["file"]}
        phones = lab.value("phones")
        phones["phone-1"]["labels"] = {"room": "b12"}
        change_settings(lab, phones=phones, stacks=lab.value("stacks") | {"notes": notes})
        apply(lab, Clone(lab, tmp_path).save_plan()).ok()
        assert len(tasks(lab, "notes_web")) == 1

    def test_new_managers_and_an_unknown_volume_are_refused_at_once(self, lab, tmp_path):
        phones, stacks = lab.value("phones"), lab.value("stacks")
        swapped = {
            name: it | {"role": "manager" if name == WORKER else "worker"}
            for name, it in phones.items()
        }
        database = {"compose": write_stack(lab, "database", DATABASE)["file"]}
        change_settings(lab, phones=swapped, stacks=stacks | {"database": database})
        lab.lab_up()
        differences = refused_for(lab, Clone(lab, tmp_path).save_plan())
        change_settings(lab, phones=phones, stacks=stacks)
        assert differences == {"managers", "stack database"}

    def test_the_plan_of_a_changed_network_is_applied(self, lab, tmp_path):
        edit(lab, "networks: {front:", "networks: {default: {attachable: true}, front:")
        assert "is created again" in lab.operations("preview").ok().output
        apply(lab, Clone(lab, tmp_path).save_plan()).ok()
        attachable = lab.on("phone-1", "docker network inspect -f '{{.Attachable}}' app_default")
        assert attachable.strip() == "true"
