"""The watch after an update."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest

from components.remote.engine_api import EngineError
from components.storage.updates import watching
from components.storage.updates.health import Rules
from tests.support import swarm_answers
from tests.support.fake_manager import Manager


@pytest.fixture
def manager(clock):
    """One more task of its service has failed at each poll."""
    service, tasks = swarm_answers.service("web"), []

    def fail_again(_manager):
        failed = swarm_answers.task(service, state="failed", desired="shutdown", error="exit (1)")
        tasks.append(failed | {"ID": f"task-{len(tasks)}"})
        return tasks

    return Manager(services=[service], tasks=fail_again)


def watch(manager):
    rules = Rules(healthy_seconds=60, timeout_seconds=600)
    return watching.watch(lambda: nullcontext(manager), ["web"], rules, print)


def test_the_error_has_the_last_words_of_the_failed_task(manager):
    manager.log = b"fatal!\n"
    assert watch(manager).endswith("the last lines of the log:\n  fatal!")


def test_a_service_without_a_readable_log_still_fails_the_update(manager):
    manager.request = Mock(side_effect=EngineError("phone-1", 501, "cannot read this log"))
    assert watch(manager).startswith("web keeps failing")
