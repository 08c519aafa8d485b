"""A switch between `file:` and `compose:` changes the health check, but an upgrade does not."""

from itertools import product

import pytest

from components.compose.model import IMAGE_CHECK
from components.services.specs.docker_spec import health_spec
from components.stacks.rollouts.rollout import RolloutProvider
from tests.unit.stacks.rollouts.test_rollout_upgrade import OLD, manager  # noqa: F401

CHECKS = {"file": {}, "compose": health_spec(IMAGE_CHECK, str)}


def props(form):
    template = {"ContainerSpec": {"Image": "web:1", "Healthcheck": CHECKS[form]}}
    spec = {"Name": "s", "Mode": {"Replicated": {"Replicas": 1}}, "TaskTemplate": template}
    return OLD | {"spec": spec}


@pytest.mark.parametrize(("old", "new"), [*product(CHECKS, repeat=2)])
@pytest.mark.parametrize("is_converted", [False, True])
def test_only_a_switch_replaces_tasks_for_the_images_check(manager, old, new, is_converted):  # noqa: F811
    manager.sent.append(("", props(old)["spec"], {}))
    handover = {"is_forced": True, "is_converted": is_converted}
    RolloutProvider().update("s", props(old), props(new) | {"handover": handover})
    is_sent = is_converted and old != new
    assert len(manager.sent) - 1 == is_sent
    container = manager.sent[-1][1]["TaskTemplate"]["ContainerSpec"]
    assert container["Healthcheck"] == CHECKS[new if is_sent else old]
