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


def deployed(mode, *, is_refreshed):
    """Returns the inputs and the outputs in Pulumi's state."""
    inputs = checked(mode, {})
    planned = plan(SERVICE, None, inputs)
    spec = service_spec(planned)
    if is_refreshed and mode == "replicated":
        spec["Mode"]["Replicated"]["Replicas"] = 3
    outputs = settle(SERVICE, service_state({"ID": "id", "Spec": spec}), planned, applied=False)
    return refreshed_inputs(SERVICE, inputs, outputs) if is_refreshed else inputs, outputs


def test_the_stand_in_keeps_a_refreshed_value_like_the_official_plugin():
    inputs, _ = deployed("global", is_refreshed=True)
    mode = checked("replicated", inputs)["mode"]
    assert (mode["global"], mode["__defaults"]) == (True, ["global"])


@pytest.mark.parametrize("is_refreshed", [False, True])
@pytest.mark.parametrize("new", MODES)
@pytest.mark.parametrize("old", MODES)
def test_only_a_new_mode_replaces_a_service(old, new, is_refreshed):
    inputs, outputs = deployed(old, is_refreshed=is_refreshed)
    changed = diff(SERVICE, outputs, checked(new, inputs), IGNORED).details
    assert any(path.startswith(REPLACING) for path in changed) is (old != new)
