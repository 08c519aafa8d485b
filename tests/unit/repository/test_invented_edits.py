"""The generator of edits, and the checks that the lab tests apply to their results."""

import json
from copy import deepcopy
from datetime import UTC, datetime
from functools import cache
from unittest.mock import patch

import pulumi
import pytest
import yaml

from cloudlet.program import inputs
from components.compose.model import services_by_name
from components.handover.claims import Claims
from components.names import certificates
from components.services.stack_order import arrange
from components.stacks.fixed_names import problems
from components.stacks.rollouts import rollout_plan
from tests.support.lab.any_edit import accidents, comparison, files, handmade, remedies, stops
from tests.support.lab.any_edit.accidents import Accident, next_accident, next_steps
from tests.support.lab.any_edit.changes import CHANGES
from tests.support.lab.any_edit.generator import first_site, next_edit
from tests.support.lab.any_edit.handovers import HANDOVERS, handovers
from tests.support.lab.any_edit.model import MODES, Resource, Service, Site, Stack, is_valid
from tests.support.lab.any_edit.reference import fresh_deployment
from tests.support.lab.any_edit.runs import Interruption

LAB = {
    "phones": {"phone-1": {"address": "10.0.0.1", "role": "manager"}},
    "ssh": {"user": "user", "privateKeyFile": "key"},
    "routing": "host",
}


def chain(seed, number, steps, is_wanted=lambda _: True):
    site, edits = first_site(seed, number), []
    for step in range(steps):
        edits.append(next_edit(site, seed, step, is_wanted))
        site = edits[-1].after
    return edits


@cache
def many_edits():
    return [edit for seed in range(20) for number in (0, 1) for edit in chain(seed, number, 40)]


@cache
def authority():
    return certificates.new_authority("dev", "local", datetime.now(UTC))


def written(sites, folder):
    files.write(sites, folder, 4000)
    settings = {key: value for key, value in files.settings(sites, folder).items() if value}
    return LAB | settings | {"authority": authority()}


def deployed(sites, folder):
    return fresh_deployment(written(sites, folder), "dev")


def loaded(site, folder):
    """Reads the lab as `up` does, which is much quicker than a run with mocks."""
    values = {
        f"cloudlet:{key}": value if isinstance(value, str) else json.dumps(value)
        for key, value in written([site], folder).items()
    }
    with (
        patch.object(pulumi.runtime, "is_dry_run", lambda: True),
        patch.object(pulumi, "get_stack", lambda: "dev"),
    ):
        return inputs.read(values, encrypted={*values}, project="cloudlet", root=folder).stacks


def small_site():
    return Site(
        number=1,
        stacks={1: Stack(name="site1a"), 2: Stack(name="site1c", is_compose=True)},
        services={
            3: Service(stack=1, key="web", text="one", ports=[21020], resources=[5, 6]),
            4: Service(stack=2, key="api", text="two", resources=[5, 6]),
        },
        resources={
            5: Resource(kind="network", stack=1, key="back", subnet="10.101.0.0/24"),
            6: Resource(kind="config", stack=1, key="page", fixed_name="site1-x", content="three"),
        },
        hostnames={"site1wiki": 4},
        counter=6,
    )


def swarm(task_id="old", secrets=("used",), *, name="web", mode=None, state="running"):
    """Returns the lists of Docker's API for one service with one task."""
    template = {"ContainerSpec": {"Secrets": [{"SecretName": "used"}]}}
    spec = {"Name": name, "TaskTemplate": template, "Mode": mode or {"Replicated": {"Replicas": 1}}}
    task = {"ID": task_id, "ServiceID": "1", "DesiredState": state, "Spec": template}
    return {
        "services": [{"ID": "1", "Spec": spec}],
        "tasks": [task | {"Status": {"State": state}}],
        "secrets": [{"Spec": {"Name": name}} for name in secrets],
        "nodes": [{"Spec": {}}],
        **dict.fromkeys(("networks", "configs", "containers"), ()),
    }


def test_a_seed_always_gives_the_same_edits_and_another_seed_different_ones():
    assert chain(1, 0, 5) == chain(1, 0, 5) != chain(2, 0, 5)


def test_a_saved_site_loads_unchanged():
    for edit in chain(1, 0, 5):
        assert Site.from_data(yaml.safe_load(yaml.safe_dump(edit.after.to_data()))) == edit.after


def test_a_filter_selects_the_edits():
    assert all(edit.handovers for edit in chain(1, 0, 10, lambda edit: bool(edit.handovers)))


@pytest.mark.integration
def test_each_kind_of_change_and_of_handover_occurs_in_edits_of_one_to_three_changes():
    edits = many_edits()
    assert {name for edit in edits for name in edit.changes} == {*CHANGES}
    assert {kind for edit in edits for kind in edit.handovers} == {*HANDOVERS}
    assert {it.mode for edit in edits for it in edit.after.services.values()} == {*MODES}
    assert {len(edit.changes) for edit in edits} == {1, 2, 3}
    assert all(files.outline(edit.before) != files.outline(edit.after) for edit in edits)


@pytest.mark.integration
def test_cloudlet_accepts_the_result_of_each_kind_of_change_as_a_new_lab(tmp_path):
    results = {name: edit.after for edit in many_edits() for name in edit.changes}
    results |= {edit.changes[-1]: edit.after for edit in many_edits()}
    assert results.keys() == CHANGES.keys()
    for index, site in enumerate(results.values()):
        stacks = loaded(site, tmp_path / str(index))
        assert {*arrange(stacks).order} >= {stack.name for stack in site.stacks.values()}
        assert {*services_by_name(stacks)} >= {*map(site.docker_name, site.services.values())}


@pytest.mark.parametrize("is_compose", [False, True])
@pytest.mark.parametrize("is_on_host", [False, True])
@pytest.mark.parametrize("keeps_ports", [False, True])
@pytest.mark.integration
def test_a_service_with_a_hostname_claims_each_port_that_it_binds_on_the_phone(
    tmp_path, is_compose, is_on_host, keeps_ports
):
    site = small_site()
    site.stacks[2].is_compose = is_compose
    site.services[4] = Service(
        stack=2,
        key="api",
        text="two",
        ports=[21022, 21024],
        is_on_host=is_on_host,
        keeps_ports=keeps_ports,
    )
    stack, service = services_by_name(loaded(site, tmp_path))["site1c_api"]
    bound = {f"{port}/tcp" for port in files.held_ports(site, 4)}
    assert Claims.of_service(service, stack).ports == bound


@pytest.mark.integration
def test_sites_fit_into_one_lab(tmp_path):
    sites = [chain(3, number, 5)[-1].after for number in (0, 1, 10, 49)]
    services = [name for kind, name in deployed(sites, tmp_path) if kind == "service"]
    assert sum(name.startswith("site") for name in services) == sum(
        len(site.services) for site in sites
    )


def test_a_page_has_the_contents_of_its_service_at_each_port_and_hostname():
    assert files.pages(small_site()) == {"21020": "one\nthree\n", "site1wiki": "two\nthree\n"}


@pytest.mark.parametrize(
    ("table", "number", "expected"),
    [
        ("services", 3, ["port"]),
        ("services", 4, []),
        ("resources", 5, ["subnet"]),
        ("resources", 6, ["name"]),
    ],
)
def test_a_rename_hands_over_what_the_old_object_holds(table, number, expected):
    after = small_site()
    getattr(after, table)[number].key = "new"
    assert handovers(small_site(), after) == expected


@pytest.mark.integration
def test_the_comparison_finds_a_leftover_a_missing_object_and_each_changed_field(tmp_path):
    fresh = deployed([small_site()], tmp_path)
    assert comparison.differences(fresh, deepcopy(fresh)) == []
    edited = deepcopy(fresh)
    edited["config", "old"] = edited.pop(("config", "site1-x"))
    edited["network", "site1a_back"]["Subnets"] = []
    edited["service", "site1a_web"]["Labels"]["held"] = "yes"
    edited["service", "site1a_web"]["Mode"]["Replicated"]["Replicas"] = 0
    assert [line.split(" is ")[0] for line in comparison.differences(fresh, edited)] == [
        "the config site1-x",
        "the config old",
        "site1a_back: network.Subnets[0]",
        "site1a_web: service.Labels.held",
        "site1a_web: service.Mode.Replicated.Replicas",
    ]


@pytest.mark.integration
@pytest.mark.parametrize(
    ("table", "number", "field", "value", "expected"),
    [
        ("services", 3, "text", "new", {"site1c_api"}),
        ("resources", 6, "key", "new", {"site1a_web", "site1c_api"}),
        ("resources", 6, "fixed_name", "site1-y", set()),
        ("resources", 5, "subnet", "10.101.1.0/24", set()),
    ],
)
def test_a_service_is_unchanged_only_if_all_that_it_uses_is(
    tmp_path, table, number, field, value, expected
):
    after = small_site()
    setattr(getattr(after, table)[number], field, value)
    old, new = deployed([small_site()], tmp_path), deployed([after], tmp_path)
    unchanged = comparison.unchanged_services(old, new)
    assert {name for name in unchanged if name.startswith("site")} == expected


def test_the_checks_find_a_restart_and_an_unused_secret():
    before, after = swarm("old", ["used"]), swarm("new", ["used", "spare"])
    assert comparison.restarted_services(before, before) == set()
    assert comparison.restarted_services(before, after) == {"web"}
    assert [*comparison.faults(before)] == []
    assert [*comparison.faults(after)] == ["no service uses the secret spare"]


def test_the_remedies_follow_cloudlets_own_messages_and_no_others():
    def contents(fingerprint):
        return {
            "contents": {"configs/site1-x": {"key": "configs.page", "fingerprint": fingerprint}}
        }

    lines = problems(contents("old"), {"stack": "site1a"} | contents("new"))
    site = small_site()
    assert remedies.apply("stacks.site1a: networks.back: is wrong", [site]) == []
    assert site == small_site()
    assert len(remedies.apply("\n".join(lines * 2), [site])) == 1
    assert is_valid(site)
    assert "site1-x" not in map(site.docker_name, site.resources.values())


def test_a_job_that_is_refused_gets_another_name():
    site = small_site()
    lines = rollout_plan.problems({"service_id": "1"}, {"service": "site1a_web", "job": "job"})
    assert remedies.apply("\n".join(lines), [site]) == ["service: becomes a job"]
    assert "site1a_web" not in map(site.docker_name, site.services.values())


@pytest.mark.parametrize("seed", range(5))
def test_seven_rounds_have_each_mishap_and_both_commands(seed):
    drawn = [next_accident(seed, number) for number in range(1, 8)]
    assert drawn == [next_accident(seed, number) for number in range(1, 8)]
    assert sorted(accident.mishap for accident in drawn) == sorted(accidents.MISHAPS)
    assert {accident.is_plain for accident in drawn} == {False, True}


def test_a_filter_selects_the_accidents():
    for number in range(1, 8):
        accident = next_accident(1, number, "kill.*network create.*by pulumi")
        assert (accident.mishap, accident.event) == ("kill", "network create")
        assert accident.is_plain


def test_after_a_crash_the_authors_correct_revert_or_edit_again_and_no_crash_remains():
    sites = [first_site(1, number) for number in range(50)]
    steps = next_steps(sites, Accident(mishap="crash", is_plain=False), 1, 1)
    failing = [step for step in steps if accidents.crashing(step.edit.after)]
    assert 0 < len(failing) < len(steps)
    assert not any(accidents.crashing(step.result) for step in steps)
    sequels = {step.sequel.changes[0] for step in steps if step.sequel}
    assert sequels > {"revert", "correct the crash"}


@pytest.mark.parametrize(
    ("event", "is_expected"),
    [("network create", True), ("network remove", True), ("service create", False)],
)
def test_a_kill_waits_only_for_an_event_that_the_edit_causes(event, is_expected):
    after = small_site()
    after.resources[5].key = "inner"
    accident = Accident(mishap="kill", is_plain=False, event=event, share=0.99)
    pattern, number = accidents.moment(accident, [small_site()], [after])
    assert (pattern == event, number) == (is_expected, 1)


def test_an_interruption_comes_once_at_its_event():
    killed = []
    kill = Interruption(pattern="network create", number=2, act=killed.append)
    for line in ("network create a", "service create b", "network create c", "network create d"):
        kill.take(line)
        kill.act_if_due(7, 0)
    assert (killed, kill.line) == ([7], "network create c")


@pytest.mark.parametrize(
    ("running", "output", "expected"),
    [
        ({"site1a_web"}, "error: no", []),
        ({"site1a_new"}, "error: no", []),
        (set(), "error: no", ["site1a_web"]),
        (set(), "site1a_web updated\nerror: site1a_web2\nsite1a_web stops first", ["site1a_web"]),
        (set(), "error: no\nsite1a_web stays stopped", []),
    ],
)
def test_a_failed_up_must_name_a_stopped_service_unless_its_successor_runs(
    running, output, expected
):
    after = small_site()
    after.services[3].key = "new"
    assert stops.unnamed([small_site()], [after], {"site1c_api", *running}, output) == expected


@pytest.mark.parametrize(
    ("mode", "state", "is_right"),
    [
        ({"Replicated": {"Replicas": 2}}, "running", False),
        ({"Global": {}}, "running", True),
        ({"Global": {}}, "shutdown", False),
        ({"ReplicatedJob": {}}, "complete", True),
        ({"ReplicatedJob": {}}, "failed", False),
    ],
)
def test_the_checks_expect_the_tasks_of_each_mode(mode, state, is_right):
    assert ([*comparison.task_faults(swarm(mode=mode, state=state))] == []) == is_right


def test_a_service_made_by_hand_is_no_leftover_and_must_stay_as_it_is():
    own, before = handmade.split(swarm(name="site1a_handmade"))
    assert (own["services"], own["tasks"]) == ([], [])
    _, restarted = handmade.split(swarm("new", name="site1a_handmade"))
    _, removed = handmade.split(swarm())
    assert not [*handmade.harms(before, before, keeps_tasks=True)]
    assert [*handmade.harms(before, restarted, keeps_tasks=True)]
    assert [*handmade.harms(before, removed, keeps_tasks=False)]


def test_only_a_rollback_of_an_earlier_up_may_remain():
    rolled_back = swarm()
    rolled_back["services"][0]["UpdateStatus"] = {"State": "rollback_completed"}
    assert [*comparison.failed_updates(rolled_back, swarm())]
    assert not [*comparison.failed_updates(rolled_back, rolled_back)]
