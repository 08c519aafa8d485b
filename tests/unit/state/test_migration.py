"""What older releases have stored is read in today's form."""

import json

import pytest

from cloudlet.pulumi_run import events
from components.dynamic.props import DRIFT
from components.state import migration
from components.state.phones import PhoneComponent
from components.state.saved_state import resources_in
from components.state.stacks import DeployedService, StackComponent
from tests.support import recorded_states
from tests.support.recorded_states import ENCRYPTED

each_release = pytest.mark.parametrize("name", recorded_states.NAMES)


def stored(name, ending):
    """Returns a state, and its resources whose URN has this ending."""
    state = recorded_states.state(name)
    return state, [one for one in state["deployment"]["resources"] if one["urn"].endswith(ending)]


def ciphertexts(resources):
    return [part.split('"')[0] for part in json.dumps(resources).split('"ciphertext": "')[1:]]


@each_release
def test_a_converted_state_stays_as_it_is(name):
    once = resources_in(recorded_states.state(name))
    assert migration.resources(once) == once


@each_release
def test_the_state_that_a_command_writes_back_is_unchanged(name):
    state = recorded_states.state(name)
    resources_in(state)
    assert state == recorded_states.state(name)


@each_release
def test_encrypted_values_are_left_alone(name):
    state = recorded_states.state(name)
    assert ciphertexts(resources_in(state)) == ciphertexts(state["deployment"]["resources"]) != []


@each_release
@pytest.mark.parametrize(("argument", "routing"), [(" host", "host"), (" mesh", None)])
def test_a_phone_has_the_routing_of_its_preflight(name, argument, routing):
    state, commands = stored(name, "-preflight")
    for command in commands:
        command["inputs"]["create"] = command["inputs"]["create"].replace(" host", argument)
    for resource in state["deployment"]["resources"]:
        resource.get("outputs", {}).pop("routing", None)
    assert {phone.routing for phone in PhoneComponent.all(resources_in(state))} == {routing}


def test_an_encrypted_preflight_gives_no_routing():
    state, (command,) = stored("page/sixth.json.xz", "-preflight")
    command["inputs"]["create"] = ENCRYPTED
    assert [phone.routing for phone in PhoneComponent.all(resources_in(state))] == [None]


@each_release
def test_drift_has_its_present_name_in_the_state_and_in_a_plan(name):
    state, (condition, *_) = stored(name, "-condition")
    condition["outputs"]["amiss"] = "the clock"
    step = {"urn": condition["urn"], "op": "update", "type": condition["type"], "old": condition}
    in_plan = events.parse({"resourcePreEvent": {"metadata": step}}).old
    (in_state,) = (one for one in resources_in(state) if one["urn"] == condition["urn"])
    for outputs in (in_plan["outputs"], in_state["outputs"]):
        assert (outputs[DRIFT], "amiss" in outputs) == ("the clock", False)


def test_a_stack_has_the_names_of_the_variables_whose_values_were_not_stored():
    state, (stack,) = stored("page/sixth.json.xz", ":Stack::page")
    stack["outputs"] = {"source": {"variables": {"SIZE": "3"}, "secrets": ["KEY"]}}
    saved = resources_in(state)
    assert [one.variables for one in StackComponent.all(saved) if one.source] == [
        {"SIZE": "3", "KEY": None}
    ]
    assert migration.resources(saved) == saved


def test_a_mirror_is_known_by_its_label_if_its_service_has_no_record():
    def marks(saved):
        return {one.name: one.inferred_marks for one in DeployedService.all(saved)}["notes_web"]

    state = recorded_states.state("seventh/seventh.json.xz")
    assert marks(resources_in(state)) is None
    (rollout,) = (
        one
        for one in state["deployment"]["resources"]
        if one["urn"].endswith("-web-rollout") and "notes" in one["urn"]
    )
    recorded = rollout["inputs"].pop("storage")["folders"]
    assert marks(resources_in(state)) == {volume: one["mark"] for volume, one in recorded.items()}
    rollout["inputs"]["spec"] = ENCRYPTED
    assert marks(resources_in(state)) is None
