"""Pulumi's `--replace`, `--target` and `retain_on_delete` in a lab with data."""

import re

import pytest

from tests.support.lab import pulumi_lab
from tests.support.lab.admins import listed, tasks
from tests.support.lab.pulumi_lab import WORKER, Clone, replace, resources
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

REFUSED = (
    *("RollCall", "SwarmInit", "SwarmEnd", "Volumes"),
    *("Network", "Secret", "ServiceConfig", "TemplatedContent"),
)
RETAINING = """
import pulumi

from cloudlet.program import deploy


def retain(args):
    if args.type_ == "cloudlet:index:Stack" and args.name == "kept":
        args.opts.retain_on_delete = True
        return pulumi.ResourceTransformationResult(args.props, args.opts)


pulumi.runtime.register_stack_transformation(retain)
deploy()
"""
KEPT = """
services:
  web: {image: "busybox:1", command: sleep 1d, init: true, secrets: [key]}
secrets: {key: {file: kept.yml}}
"""


def noun(resource):
    return resource["type"].rpartition(":")[2]


@pytest.mark.promise("replace")
class TestReplace:
    @pytest.mark.parametrize("kind", REFUSED)
    def test_what_cannot_be_replaced_is_refused_by_the_preview(self, lab, kind):
        before = resources(lab)
        refused = replace(lab, next(it["urn"] for it in before if noun(it) == kind))
        assert refused.status
        assert "cannot be replaced, because" in refused.output
        assert resources(lab) == before

    def test_a_phone_is_set_up_again_and_restarts_no_task(self, lab):
        before = tasks(lab)
        replace(lab, f"**{WORKER}**").ok()
        assert tasks(lab) == before
        pulumi_lab.assert_has_rows(lab)

    def test_all_other_types_leave_a_healthy_lab_and_restart_no_task(self, lab):
        before = tasks(lab)
        own = [it for it in resources(lab) if "cloudlet:" in it["type"] or it["custom"]]
        others = (*REFUSED, "Service", "pulumi-python", "command")
        replace(lab, *(it["urn"] for it in own if noun(it) not in others)).ok()
        assert tasks(lab) == before
        pulumi_lab.assert_healthy(lab)

    def test_a_service_starts_again_with_its_data(self, lab):
        (before,) = tasks(lab, "app_db")
        replace(lab, "**::app-db").ok()
        (after,) = tasks(lab, "app_db")
        assert after != before
        pulumi_lab.assert_has_rows(lab)

    def test_the_up_after_a_failed_replacement_does_not_uninstall_the_phone(self, lab):
        before = tasks(lab)
        urns = (f"--replace=**::{WORKER}-contact", "--replace=**::swarm-end")
        assert lab.pulumi("up", "--yes", "--skip-preview", *urns).status
        assert [noun(it) for it in resources(lab) if it.get("delete")] == ["Contact"]
        lab.up().ok()
        assert tasks(lab) == before
        pulumi_lab.assert_healthy(lab)

    @pytest.mark.parametrize("options", [[], ["--target-dependents", "--skip-preview"]])
    def test_destroying_one_phone_is_refused_with_the_right_command(self, lab, options):
        before = [it["urn"] for it in resources(lab)], tasks(lab)
        refused = lab.pulumi("destroy", "--yes", f"--target=**:Phone::{WORKER}", *options)
        assert refused.status
        assert "take it out of cloudlet:phones and run `make up" in refused.output
        assert ([it["urn"] for it in resources(lab)], tasks(lab)) == before


@pytest.mark.promise("replace")
def test_a_retained_stack_is_adopted_when_it_returns(lab, tmp_path):
    clone, without = Clone(lab, tmp_path), lab.value("stacks")
    clone.give_key()
    (tmp_path / "__main__.py").write_text(RETAINING)
    with_it = without | {"kept": pulumi_lab.write_stack(lab, "kept", KEPT)}
    seen = []
    for stacks in (with_it, without, with_it):
        change_settings(lab, stacks=stacks)
        if len(seen) == 2:
            # A preview cannot know that the stack runs.
            refused = pulumi_lab.apply(clone, clone.save_plan()).output
            assert re.search("violates plan|not allowed by the plan", refused)
        output = clone.pulumi("up", "--yes", "--skip-preview").ok().output
        seen.append(tasks(lab, "kept_web"))
    assert "kept: taking over the running kept_web" in output
    replace(lab, "**:TakenOver::kept_**").ok()
    assert seen[0]
    assert seen == [tasks(lab, "kept_web")] * 3
    lab.pulumi("destroy", "--yes", "--target=**:Stack::kept", "--target-dependents").ok()
    left = listed(lab, "service") | listed(lab, "secret") | listed(lab, "network")
    assert not [it for it in left if it.startswith("kept_")]
    change_settings(lab, stacks=without)
