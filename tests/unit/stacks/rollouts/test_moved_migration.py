"""A completed migration whose network is handed over."""

import pytest

from components.services.sending import wants_tasks
from components.services.specs import one_time
from components.stacks.rollouts.rollout import RolloutProvider
from tests.unit.stacks.rollouts.test_rollout_upgrade import OLD, manager  # noqa: F401


def props(image, network):
    template = {"ContainerSpec": {"Image": image}, "Networks": [{"Target": network}]}
    mode = {"Replicated": {"Replicas": 1}}
    spec = {"Name": "s", "Labels": {}, "Mode": mode, "TaskTemplate": template}
    return OLD | {"spec": spec, "spec_digest": image + network}


@pytest.mark.parametrize(("image", "runs_again"), [("web:1", False), ("web:2", True)])
def test_a_new_network_alone_does_not_repeat_a_migration(manager, image, runs_again):  # noqa: F811
    ended = props("web:1", "back")["spec"]
    one_time.mark_ended(ended)
    manager.sent.append(("", ended, {}))
    manager.answers["/networks"] = []
    news = props(image, "inner") | {"handover": {"is_forced": True}}
    outs = RolloutProvider().update("s", props("web:1", "back"), news).outs
    sent = manager.sent[-1][1]
    assert sent["TaskTemplate"]["Networks"] == [{"Target": "inner"}]
    assert wants_tasks(sent) == runs_again
    assert outs["spec"] == props(image, "inner")["spec"]
