"""A successor starts only after the old container has ended, whatever Swarm's task list says."""

import pytest

from components.remote.ssh import PhoneError
from components.services import stopping
from tests.support.fake_manager import Manager

SPEC = {"Name": "s_old", "TaskTemplate": {}}
TASKS = [{"ID": "task", "NodeID": "n", "Status": {"State": "running"}}]


@pytest.fixture
def wait(monkeypatch, clock):
    def run(container_seconds, node_state="ready"):
        ends = clock.now + container_seconds
        monkeypatch.setattr(stopping, "host_of_node", lambda *_: "phone")
        monkeypatch.setattr(
            stopping,
            "_containers",
            lambda _: {"other": "1"} | {"task": "2"} if clock.now < ends else {},
        )
        manager = Manager(nodes=[{"ID": "n", "Status": {"State": node_state}}])
        stopping.await_no_containers(manager, SPEC, TASKS)
        return clock.now >= ends

    return run


def test_the_wait_lasts_until_the_container_has_ended(wait):
    assert wait(8)


def test_a_container_that_never_ends_is_an_error(wait):
    with pytest.raises(PhoneError, match="s_old: a task did not stop within 70 s"):
        wait(1000)


def test_a_dead_phone_is_not_awaited(wait):
    assert not wait(1000, "down")
