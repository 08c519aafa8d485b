"""What the plan says about the services that a network's handover runs again."""

from types import SimpleNamespace

import pytest

from components import compose
from components.handover.service_plan import ServicePlan
from components.stacks.succession import _in_words


@pytest.mark.parametrize(
    ("deploy", "runs_again"),
    [
        ("mode: global, restart_policy: {condition: none}", True),
        ("mode: replicated-job", True),
        ("mode: global", False),
        ("restart_policy: {condition: none}", False),
    ],
)
def test_the_plan_names_each_one_time_service_that_runs_again(deploy, runs_again):
    text = f"services: {{once: {{image: 'once:1', deploy: {{{deploy}}}}}}}"
    spec = compose.load(text, source="s", stack="s", variables={}, read=str)
    networks = SimpleNamespace(in_words=lambda _: ())
    plans = SimpleNamespace(services=ServicePlan(), detached={"s_once"}, networks=networks)
    assert ("s_once runs again" in " ".join(_in_words(plans, spec))) == runs_again
