"""Swarm calls an unhealthy server's task complete if the server exits with 0 on its stop signal."""

import json

import pytest

from tests.support.lab.edited_stack import EditedStack, report
from tests.support.lab.harness import wait_for

pytestmark = pytest.mark.slow

# On a worker, because only the task's own phone has the results of its health check.
STACK = """
services:
  web:
    image: busybox:1
    command: [sh, -c, 'trap "exit 0" TERM; $$PREPARE; sleep 1d & wait']
    environment: {PREPARE: touch /tmp/healthy}
    healthcheck: {test: [CMD, ls, /tmp/healthy], interval: 1s, retries: 3}
    deploy:
      restart_policy: {condition: on-failure}
      placement: {constraints: [node.labels.cloudlet.phone == phone-2]}
"""
UNHEALTHY = "unhealthy container, which exited with 0"


@pytest.fixture(scope="class")
def stack(own_stack):
    return EditedStack(own_stack, STACK)


def state(stack):
    listed = stack.lab.operations("ps", stack.name, "--json").ok()
    return json.loads(listed.output)[0]["state"]


class TestAServerThatStopsCleanly:
    def test_its_first_up_fails_with_what_its_health_check_printed(self, stack):
        stack.edit("web", "touch /tmp/healthy", "touch /tmp/other")
        error = report(stack.up(), f"{stack.name}_web")
        assert UNHEALTHY in error
        assert "/tmp/healthy: No such file" in error

    def test_the_corrected_version_runs(self, stack):
        stack.edit("web", "touch /tmp/other", "touch /tmp/healthy")
        stack.up().ok()
        assert state(stack) == "running"

    def test_an_unhealthy_update_is_rolled_back(self, stack):
        stack.edit("web", "touch /tmp/healthy", "touch /tmp/other")
        error = report(stack.up(), f"{stack.name}_web")
        assert UNHEALTHY in error
        assert "the old version runs again" in error
        assert state(stack) == "running"
        stack.edit("web", "touch /tmp/other", "touch /tmp/healthy")
        stack.up().ok()

    def test_status_reports_it_if_it_becomes_unhealthy_later(self, lab, stack):
        container = lab.on("phone-2", f"docker ps -q -f name={stack.name}_web").strip()
        lab.on("phone-2", f"docker exec {container} rm /tmp/healthy")
        assert wait_for(lambda: state(stack) != "running", 60)
        assert state(stack) == "failed"
        status = lab.operations("status", "--check")
        assert status.status != 0
        assert UNHEALTHY in " ".join(status.output.split())

    def test_a_restart_of_its_stack_starts_it_again(self, lab, stack):
        lab.operations("restart", stack.name).ok()
        assert state(stack) == "running"
