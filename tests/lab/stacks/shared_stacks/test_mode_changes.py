"""A service changes its mode after a refresh, which alters the provider's recorded inputs."""

import pytest

from tests.support.lab.edited_stack import EditedStack

pytestmark = pytest.mark.slow

STACK = """
x-idle: &idle {image: "busybox:1", init: true, command: sleep 1d}
services:
  was-global: {<<: *idle, deploy: {mode: global}}
  was-replicated: {<<: *idle, deploy: {replicas: 2}}
  global: {<<: *idle, deploy: {mode: global}}
  replicated: {<<: *idle, deploy: {replicas: 2}}
  none: {<<: *idle, deploy: {replicas: 0}}
"""


def test_after_a_refresh_only_the_services_with_a_new_mode_are_replaced(lab, own_stack):
    stack = EditedStack(own_stack, STACK)
    stack.up().ok()
    tasks = stack.tasks("global", "replicated")
    lab.pulumi("refresh", "--yes", "--skip-preview").ok()
    stack.up("--expect-no-changes").ok()
    lab.pulumi("refresh", "--yes", "--skip-preview").ok()
    stack.edit("was-global", "mode: global", "replicas: 2")
    stack.edit("was-replicated", "replicas: 2", "mode: global")
    stack.up().ok()
    assert stack.spec("was-global")["Mode"] == {"Replicated": {"Replicas": 2}}
    assert stack.spec("was-replicated")["Mode"] == {"Global": {}}
    assert stack.tasks("global", "replicated") == tasks
    stack.up("--expect-no-changes").ok()
