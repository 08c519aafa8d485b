"""`up APP` changes the application and its share of the lab, in previews of the real Pulumi."""

import json
from contextlib import nullcontext
from dataclasses import replace
from types import SimpleNamespace

import pytest

from cloudlet.operations import labs
from cloudlet.operations.errors import OperationError
from cloudlet.operations.plan import events, limited, preview, selection
from cloudlet.operations.plan.model import PlanAction
from cloudlet.operations.plan.shared_parts import stack_of
from cloudlet.pulumi_run.events import parse
from components.compose.identifiers import IMAGE_LABEL, OWNER_STOPPED_LABEL
from components.handover.limited import checksum
from components.project import run_options
from components.project.run_limit import Limit
from components.project.run_options import RunOptions
from components.services.specs.spec_changes import NOT_KNOWN_YET
from components.state import saved_state
from tests.support.lab.school_edits import recorded

DEPLOYED = {"site": [], "go_coffee": []}
OF_SITE = [
    *("new_secret", "config_content", "new_service_with_volume", "removed_service"),
    *("renamed_volume", "new_network", "stopped_service", "published_port"),
]
OF_LAB = ["backup_schedule", "lab_settings", "wifi_password", "log_size", "phone_labels"]


def steps_of(*edits):
    """Returns the steps of a preview with all of these edits. A later one wins."""
    merged = {}
    for edit in edits:
        for step in events.steps(map(parse, recorded()[edit][0])):
            if step.action or step.urn not in merged:
                merged[step.urn] = step
    return [*merged.values()]


def changed(stacks, *edits):
    return chosen_of(stacks, steps_of(*edits))


def chosen_of(stacks, steps):
    limit = Limit(stacks=stacks.split(), deployed=DEPLOYED)
    _, chosen = selection.choose(limit, steps, preview.items_of("school", steps))
    steps = [step for step in steps if step.action and step.urn in chosen]
    return {stack_of(step) or step.type for step in steps} - {"SentImages"}


@pytest.mark.parametrize("edit", [*OF_SITE, *OF_LAB, "new_stack_with_name"])
def test_the_edit_of_a_different_stack_or_of_the_lab_waits(edit):
    assert changed("go_coffee", edit, "variable_beside_secrets") == {"go_coffee"}


@pytest.mark.parametrize("edit", OF_SITE)
def test_a_stacks_own_edit_is_deployed_completely(edit):
    every = {stack_of(step) or step.type for step in steps_of(edit) if step.action}
    assert changed("site", edit) == every - {"SentImages"}


def test_a_new_stack_gets_its_hostname_and_a_removed_one_gives_up_its_volumes():
    edits = ("removed_stack", "new_stack_with_name")
    assert changed("wiki", *edits) == {"wiki", "ProxySite"}
    assert changed("go_coffee", *edits) == {"go_coffee", "Volumes", "VolumeLabels", "Copies"}


@pytest.mark.parametrize("sides", [([], ["site_web"]), (["site_web"], [])], ids=["to 0", "to 1"])
def test_the_proxy_learns_of_a_stacks_replicas_while_other_edits_wait(sides):
    old, new = ({"stopped": stopped} for stopped in sides)
    steps = [
        replace(step, action=PlanAction.CHANGE, old=step.old | old, new=step.old | new)
        if step.type == "ProxySite"
        else step
        for step in steps_of("config_content", "variable_beside_secrets")
    ]
    sites = {step.urn for step in steps if step.type == "ProxySite"}
    for stack, wanted in (("site", sites), ("go_coffee", set())):
        limit = Limit(stacks=[stack], deployed=DEPLOYED)
        _, chosen = selection.choose(limit, steps, preview.items_of("school", steps))
        assert sites
        assert chosen & sites == wanted


@pytest.mark.parametrize("is_start", [False, True], ids=["stop", "start"])
def test_a_stop_or_start_does_not_wait_for_the_hostname_of_a_different_stack(is_start):
    sides = [({"stopped": []}, {}), ({"stopped": ["site_page"]}, {OWNER_STOPPED_LABEL: "true"})]
    (old, old_labels), (new, new_labels) = reversed(sides) if is_start else sides

    def edited(step):
        if step.type == "ProxySite":
            return replace(step, old=step.old | old, new=step.new | new)
        if step.name != "site-page-rollout":
            return step
        old_spec, new_spec = ({"spec": {"Labels": it}} for it in (old_labels, new_labels))
        return replace(step, action=PlanAction.CHANGE, old=old_spec, new=new_spec)

    assert chosen_of("site", [*map(edited, steps_of("new_stack_with_name"))]) == {"site"}


@pytest.mark.parametrize("user", ["", "root"])
def test_only_more_than_a_new_image_ties_a_stack_on_the_host_to_the_hostnames(user):
    def rollout(image, user=""):
        task = {"ContainerSpec": {"Image": image, "User": user}}
        spec = {"Labels": {IMAGE_LABEL: image}, "TaskTemplate": task}
        return {"legend": {"networks": ["host"]}, "spec": spec}

    steps = [
        replace(step, action=PlanAction.CHANGE, old=rollout("a:2"), new=rollout("a:1", user))
        if step.name == "site-page-rollout"
        else step
        for step in steps_of("new_stack_with_name")
    ]
    with pytest.raises(OperationError, match="both change") if user else nullcontext():
        assert chosen_of("site", steps) == {"site"}


def test_a_hostname_that_moves_between_two_stacks_needs_both():
    with pytest.raises(OperationError, match=r"both change the hostnames.*APP=site,go_coffee`"):
        changed("site", "name_to_different_service")
    assert "ProxySite" in changed("site go_coffee", "name_to_different_service")


@pytest.mark.parametrize("edit", ["new_phone", "removed_phone", "drained_phone", "phone_role"])
def test_no_stack_is_placed_on_phones_that_only_the_labs_file_has(edit):
    with pytest.raises(OperationError, match=r"changes where services may run\. Run `make up`"):
        changed("site", edit)


def test_no_stack_is_deployed_on_a_swarm_that_lacks_one_of_its_resources():
    steps = [
        replace(step, action=PlanAction.ADD) if step.type == "KnownManagers" else step
        for step in steps_of("new_secret")
    ]
    with pytest.raises(OperationError, match=r"the swarm's setup is not complete\. Run `make up`"):
        selection.choose(Limit(stacks=["site"], deployed=DEPLOYED), steps, ())


def borrowed(made):
    """Lets `site` newly use a config of `go_coffee`, whose own edits wait."""
    new = {"kind": "configs", "object": "menu", "maker": "go_coffee", "made": made}
    steps = steps_of("config_content")
    user = next(step for step in steps if stack_of(step) == "site" and step.is_custom)
    external = replace(user, type="External", urn="menu", old={}, new=new | {"made_name": "menu_1"})
    limit = Limit(stacks=["site"], deployed=DEPLOYED)
    return selection.choose(limit, [*steps, external], [])[0].borrowed


def test_a_stack_borrows_the_deployed_object_of_a_waiting_stack():
    assert borrowed("id-1") == {"configs/menu": ["go_coffee", "id-1", "menu_1"]}


def test_no_stack_borrows_an_object_that_is_not_deployed_yet():
    with pytest.raises(OperationError, match="config menu of go_coffee is not deployed yet"):
        borrowed(NOT_KNOWN_YET)


def surveyed_lab(monkeypatch, edit, stacks=DEPLOYED, **flags):
    """Returns a lab with a recorded edit. Its state gives `site` a secret with these flags."""
    survey = [*map(parse, recorded()[edit][0])]
    (noted,) = (step for step in events.begun(survey) if step.urn.endswith("site-compatibility"))
    saved = [
        {"urn": "root", "type": "pulumi:pulumi:Stack", "outputs": {"swarmId": "s", "phones": {}}},
        {"urn": noted.urn, "type": noted.type, "parent": noted.parent, "inputs": {"stack": "site"}},
        {"urn": "old-name", "type": "docker:index/secret:Secret", "parent": noted.parent} | flags,
    ]
    configured = SimpleNamespace(stacks=stacks, program_stacks={})
    monkeypatch.setattr(labs, "configured", lambda _: configured)
    monkeypatch.setattr(preview, "events_of", lambda *_, **__: (survey, "", 0))
    return SimpleNamespace(name="school", resources=lambda: saved)


def test_a_resource_that_a_waiting_edit_renames_is_not_deleted(monkeypatch):
    """For an alias, the survey has only a step with the new URN."""
    lab = surveyed_lab(monkeypatch, "new_secret")
    assert "--exclude=old-name" in limited.prepare(lab, ["go_coffee"]).arguments
    assert "--exclude=old-name" not in limited.prepare(lab, ["site"]).arguments


@pytest.mark.parametrize(
    ("names", "edit", "is_whole"),
    [
        ("site go_coffee", "new_secret", True),
        ("site go_coffee", "name_to_different_service", True),
        ("site go_coffee", "removed_stack", True),
        ("site go_coffee", "log_size", False),
        ("site go_coffee", "backup_schedule", False),
        # The preview does not show all that a stack may need, such as a restart after a kill.
        ("site", "new_secret", False),
    ],
)
def test_a_run_is_whole_if_it_has_all_stacks_and_no_edit_waits(monkeypatch, names, edit, is_whole):
    run = limited.prepare(surveyed_lab(monkeypatch, edit), names.split())
    assert run.limit.is_whole == is_whole


def test_a_run_is_not_whole_without_a_new_or_invalid_stack(monkeypatch):
    lab = surveyed_lab(monkeypatch, "new_secret", stacks=[*DEPLOYED, "wiki"])
    assert not limited.prepare(lab, [*DEPLOYED]).limit.is_whole


def test_what_a_failed_update_has_left_in_the_state_stops_no_other_stack(monkeypatch, tmp_path):
    lab = surveyed_lab(monkeypatch, "new_secret", delete=True)
    run = limited.prepare(lab, ["go_coffee"])
    file = tmp_path / "school.json"
    file.write_text(json.dumps({"checkpoint": {"latest": {"resources": lab.resources()}}}))
    monkeypatch.setattr(run_options, "current", lambda: RunOptions(state_file=str(file)))
    assert run.limit.checksum == checksum(saved_state.resources("school"), run.limit)
    assert "--exclude=old-name" in run.arguments


def test_a_service_that_pulumi_would_keep_for_a_waiting_stack_is_refused():
    steps = steps_of("removed_service")
    (removed,) = (step.urn for step in steps if step.name == "site-notes-rollout")
    user = {"urn": "user", "parent": "urn::go_coffee", "dependencies": [removed]}
    limit = Limit(stacks=["site"], deployed=DEPLOYED)
    selection.refuse_kept_services(limit, steps, [], [user])
    with pytest.raises(OperationError, match="go_coffee depends on the removed service site_notes"):
        selection.refuse_kept_services(limit, steps, ["user"], [user])


def test_a_resource_that_a_different_run_gives_a_waiting_stack_is_noticed():
    def state(*children):
        kind = "pulumi-python:dynamic/cloudlet:Compatibility"
        return [
            {"urn": urn, "type": kind, "parent": stack, "inputs": {"stack": stack}}
            for stack, urn in (("site", "a"), ("shop", "b"), *children)
        ]

    limit = replace(Limit(stacks=["site"]), declared=["site"])
    assert checksum(state(), limit) == checksum(state(("site", "c")), limit)
    assert checksum(state(), limit) != checksum(state(("shop", "c")), limit)


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("wikki", "has no stack 'wikki'; did you mean wiki?"),
        ("wiki_web", "for a service, name its stack: wiki"),
        ("wiki_db_main", "for a service, name its stack: wiki_db"),
        ("x", "has no stack 'x'; it has wiki"),
        ("coded", "declares in code"),
        ("wiki", "the lab is not up"),
    ],
)
def test_a_wrong_name_or_a_lab_that_is_not_up_starts_no_run(monkeypatch, tmp_path, name, message):
    configured = SimpleNamespace(stacks=["wiki", "wiki_db"], program_stacks={"coded": None})
    monkeypatch.setattr(labs, "configured", lambda _: configured)
    lab = SimpleNamespace(name="school", file=tmp_path / "Pulumi.school.yaml", resources=list)
    with pytest.raises(OperationError) as refusal:
        limited.prepare(lab, [name])
    assert message in str(refusal.value)


@pytest.mark.parametrize(("deployed", "written"), [("mesh", "host"), ("host", "mesh")])
def test_no_stack_gets_a_routing_that_the_lab_lacks(monkeypatch, deployed, written):
    phone = {"urn": "p", "type": "cloudlet:index:Phone", "outputs": {"routing": deployed}}
    lab = SimpleNamespace(name="school", resources=lambda: [phone])
    configured = SimpleNamespace(stacks=DEPLOYED, program_stacks={}, routing=deployed)
    monkeypatch.setattr(labs, "configured", lambda _: configured)
    assert not limited.deployed_routing(lab)
    configured.routing = written
    limited.check_names(lab, ["site"])
    assert limited.deployed_routing(lab) == deployed
