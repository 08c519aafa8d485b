"""A record gives a value, says that the state does not show it, or raises."""

import json

import pytest

from components.state import phones, stacks, storage, swarms
from components.state.raw import Always, MissingValueError, dynamic
from components.state.records import Record
from components.state.saved_state import resources_in
from components.state.stacks import DeployedService
from tests.support import recorded_states
from tests.support.recorded_states import ENCRYPTED, SECRET
from tests.unit.state.test_stored_names import PROVIDERS

KINDS = {
    kind
    for module in (phones, stacks, storage, swarms)
    for kind in vars(module).values()
    if isinstance(kind, type) and issubclass(kind, Record) and kind.TYPES
}


def service(**inputs):
    return DeployedService({"urn": "urn::web", "type": dynamic("Rollout"), "inputs": inputs})


def decrypted(value):
    return {SECRET: ENCRYPTED[SECRET], "plaintext": json.dumps(value)}


@pytest.mark.parametrize("name", recorded_states.NAMES)
def test_each_release_has_stored_the_required_values(name):
    saved = resources_in(recorded_states.state(name))
    # A record reads a private field only where the state has it.
    required = [
        (record, key)
        for kind in KINDS
        for record in kind.all(saved)
        for key, field in vars(kind).items()
        if isinstance(field, Always) and not key.startswith("_")
    ]
    assert required
    assert all(getattr(record, key) is not None for record, key in required)


def test_each_record_is_of_a_type_that_cloudlet_has():
    types = {name for kind in KINDS for name in kind.TYPES if name.startswith(dynamic(""))}
    assert types <= {*map(dynamic, PROVIDERS.values())}


@pytest.mark.parametrize("inputs", [{}, {"service": ENCRYPTED}], ids=["missing", "encrypted"])
def test_an_unreadable_required_value_is_an_error_that_names_it(inputs):
    with pytest.raises(MissingValueError, match=r"no readable inputs\.service for urn::web"):
        _ = service(**inputs).name


@pytest.mark.parametrize("legend", [{}, ENCRYPTED, {"networks": ENCRYPTED}])
def test_an_unreadable_optional_value_is_not_an_empty_one(legend):
    assert service(legend=legend).networks is None
    assert service(legend={"networks": []}).networks == []


def test_a_decrypted_secret_is_plain_at_any_depth():
    container = {"Env": [decrypted("A=1"), "B=2"]}
    spec = decrypted({"TaskTemplate": {"ContainerSpec": container}})
    assert service(spec=spec).environment == ["A=1", "B=2"]


def test_nothing_changes_the_state_through_a_record():
    record = service(service="web", legend={"networks": ["a"]})
    record.networks.append("b")
    with pytest.raises(AttributeError):
        record.name = "other"
    assert (record.name, record.networks) == ("web", ["a"])
