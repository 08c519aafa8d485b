"""A service is replaced when its mode changes, and only then. Swarm cannot change it in place."""

import pytest

from cloudlet.toolchain.stand_ins.docker.check import Naming, check
from cloudlet.toolchain.stand_ins.docker.diff import diff
from cloudlet.toolchain.stand_ins.docker.engine_form import service_spec, service_state
from cloudlet.toolchain.stand_ins.docker.plan import plan, settle
from cloudlet.toolchain.stand_ins.docker.schema_service import SERVICE
from cloudlet.toolchain.stand_ins.docker.state import refreshed_inputs
from components.services.specs.service_args import IGNORED, REPLACING

MODES = {"global": {"global": True}, "replicated": {"replicated": {"replicas": 0}}}


def checked(mode, olds):
    news = {"name": "web", "taskSpec": {"containerSpec": {"image": "web:1"}}, "mode": MODES[mode]}
    result = check(SERVICE, news, olds, Naming(resource="web"))
    assert not result.failures
    return result.inputs


def deployed(mode, *, refreshed_by):
    """Returns the inputs and the outputs in Pulumi's state. ``refreshed_by`` is a version of
    pulumi-docker, or None."""
    inputs = checked(mode, {})
    planned = plan(SERVICE, None, inputs)
    spec = service_spec(planned)
    if refreshed_by and mode == "replicated":
        spec["Mode"]["Replicated"]["Replicas"] = 3
    outputs = settle(SERVICE, service_state({"ID": "id", "Spec": spec}), planned, applied=False)
    if refreshed_by:
        inputs = refreshed_inputs(SERVICE, inputs, outputs)
    return without_empty_defaults(inputs) if refreshed_by == "5.1.0" else inputs, outputs


def without_empty_defaults(value):
    if not isinstance(value, dict):
        return value
    kept = {key: item for key, item in value.items() if (key, item) != ("__defaults", [])}
    return {key: without_empty_defaults(item) for key, item in kept.items()}


def test_a_refresh_does_not_turn_a_value_into_a_default():
    inputs, _ = deployed("global", refreshed_by="5.2.0")
    assert not checked("replicated", inputs)["mode"].get("global")


def test_the_stand_in_keeps_a_refreshed_value_like_the_official_plugin():
    inputs, _ = deployed("global", refreshed_by="5.1.0")
    mode = checked("replicated", inputs)["mode"]
    assert (mode["global"], mode["__defaults"]) == (True, ["global"])


@pytest.mark.parametrize("refreshed_by", [None, "5.1.0", "5.2.0"])
@pytest.mark.parametrize("new", MODES)
@pytest.mark.parametrize("old", MODES)
def test_only_a_new_mode_replaces_a_service(old, new, refreshed_by):
    inputs, outputs = deployed(old, refreshed_by=refreshed_by)
    changed = diff(SERVICE, outputs, checked(new, inputs), IGNORED).details
    assert any(path.startswith(REPLACING) for path in changed) is (old != new)
