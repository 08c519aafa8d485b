"""Plans from the events that the real Pulumi gave; tests/lab/lifecycle/plans checks those again."""

import copy
import json
from functools import cache

import pytest

from cloudlet.operations.plan import markdown, text
from cloudlet.operations.plan.model import ItemKind, ValueChange
from components.config.model.phones import WrittenPhone
from tests.support.lab import school_edits
from tests.support.lab.school import SECRETS
from tests.support.lab.school_edits import EDITS, GOLDEN, PHONE_FIELDS, plan_of, recorded

goldens = cache(school_edits.goldens)


@pytest.mark.parametrize("name", EDITS)
def test_an_edit_has_the_plan_of_its_golden_files(name):
    for file, content in goldens(name).items():
        assert content == file.read_text()


def test_each_golden_file_belongs_to_an_edit():
    expected = {file for name in EDITS for file in goldens(name)}
    assert {*GOLDEN.iterdir()} == {*expected, school_edits.EVENTS}


@pytest.mark.parametrize("name", EDITS)
def test_a_plan_fits_80_columns(name):
    plan = plan_of(*recorded()[name])
    assert plan.errors or max(map(len, text.as_text(plan).splitlines())) <= 80


def test_no_event_has_a_secret():
    events = json.dumps(recorded())
    assert not [it for it in (*SECRETS.values(), school_edits.NEW_TOKEN) if it in events]


@pytest.mark.parametrize("field", [it.alias for it in WrittenPhone.model_fields.values()])
def test_each_form_has_both_values_of_each_field_of_a_phone(field):
    plan = plan_of(*recorded()[f"phone_{field}"])
    (phone,) = (it for it in plan.of_kind(ItemKind.PHONE) if it.name == "phone-3")
    pairs = PHONE_FIELDS[field][1]
    assert [(it.old, it.new) for it in phone.changes] == pairs
    for form in (text.as_text(plan, width=200), text.as_json(plan), markdown.as_markdown(plan)):
        assert all(value in form for pair in pairs for value in pair if value)


def test_after_a_refresh_the_plan_has_what_somebody_set_on_a_phone_by_hand():
    events = copy.deepcopy(recorded()["nothing"][0])
    for step in (it["resourcePreEvent"]["metadata"] for it in events if "resourcePreEvent" in it):
        if step["urn"].endswith("::swarm-phone-3"):
            step["op"] = "update"
            step["old"]["outputs"]["availability"] = "pause"
    (phone,) = plan_of(events, 0).items
    assert (phone.name, phone.changes) == (
        "phone-3",
        (ValueChange("availability", "pause", "active"),),
    )


def unedited():
    """Returns the events of an empty plan, and their steps by the name of the resource."""
    events = copy.deepcopy(recorded()["nothing"][0])
    steps = (it["resourcePreEvent"]["metadata"] for it in events if "resourcePreEvent" in it)
    return events, {it["urn"].rpartition("::")[2]: it for it in steps}


@pytest.mark.parametrize(
    ("constraint", "change", "moves"),
    [
        ("node.labels.storage == true", {"labels": {}}, True),
        ("node.labels.slow != true", {"labels": {"slow": "true"}}, True),
        ("node.role == worker", {"role": "manager"}, True),
        ("node.role == worker", {"labels": {}}, False),
        ("node.role == manager", {"role": "manager"}, False),
    ],
)
def test_a_service_moves_if_its_phone_stops_meeting_a_constraint(constraint, change, moves):
    events, steps = unedited()
    steps["swarm-phone-2"]["op"] = "update"
    check = steps["site-compatibility"]
    for side in ("old", "new"):
        check[side]["inputs"]["services"]["page"]["constraints"] = [constraint]
    check["new"]["inputs"]["nodes"][1] |= change
    plan = plan_of(events, 0)
    found = [(it.remarks, it.effects) for it in plan.items if it.name == "page"]
    assert found == [(("may no longer run on phone-2",), ("may-move",))] * moves


@pytest.mark.parametrize("parent", ["site", "phone-1", "swarm"])
@pytest.mark.parametrize("type_", ["docker:index/network:Network", "command:remote:Command"])
def test_a_users_resource_is_listed_once_even_as_the_child_of_a_component(parent, type_):
    events, steps = unedited()
    new = {"parent": steps[parent]["urn"], "custom": True, "inputs": {"name": "mine"}}
    step = {"op": "create", "type": type_, "urn": f"a::b::{type_}::{parent}-mine", "new": new}
    (item,) = plan_of([*events, {"resourcePreEvent": {"metadata": step}}], 0).items
    assert (item.kind, item.name) == ("resource", f"{parent}-mine")
