"""Swarm may miss a task when it stops a service, and then restarts that replica for ever."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from cloudlet.operations.volumes import downtime
from components.handover.services import ServiceHandover
from components.remote.ssh import PhoneError
from components.services import holds, jobs, missed_stops, stopping
from components.services.holds import Hold
from components.services.specs import one_time
from components.stacks.rollouts import rollout_wait
from components.storage.downgrades import downgrade_holds
from tests.support.fake_manager import Manager

pytestmark = pytest.mark.usefixtures("clock")


class Swarm(Manager):
    """Has a service whose task waits for its restart, and misses the first ``misses`` stops."""

    def __init__(self, misses=1, node="n1"):
        container = {"Mounts": [{"Type": "volume", "Source": "app_data", "Target": "/data"}]}
        self.spec = {
            "Name": "app_web",
            "Labels": {},
            "Mode": {"Replicated": {"Replicas": 1}},
            "TaskTemplate": {"ContainerSpec": container},
        }
        service = {"ID": "app_web", "Version": {"Index": 1}, "Spec": self.spec}
        status = {"State": "ready"}
        task = {"ID": "t", "NodeID": node, "DesiredState": "ready", "Status": status, "Spec": {}}
        nodes = {"n1": "ready", "dead": "down"}
        super().__init__(
            services=[service],
            services__app_web=service,
            nodes=[{"ID": name, "Status": {"State": state}} for name, state in nodes.items()],
            tasks=lambda _: [task] if len(self.sent) <= misses else [],
        )


def hold_and_wait(swarm):
    holds.begin(swarm.spec, Hold.UPDATE)
    swarm.post("/services/app_web/update", swarm.spec)
    stopping.await_no_tasks(swarm, swarm.spec)


def stop_for_a_move(swarm):
    found = SimpleNamespace(swarm_id="s", hosts={}, manager=lambda: nullcontext(swarm))
    downtime.stop(found, {"app_data": []}, print)


def stop_for_newer_data(swarm):
    downgrade_holds.hold(swarm, [SimpleNamespace(service="app_web")], print)


def stop_after_its_only_run(swarm):
    one_time.keep_ended(swarm, "app_web")


def deploy_zero_replicas(swarm):
    swarm.spec["Mode"] = {"Replicated": {"Replicas": 0}}
    swarm.post("/services/app_web/update", swarm.spec)
    props = {"service": "app_web", "spec": swarm.spec, "start_seconds": 0}
    ports, handover = rollout_wait.VersionPorts(), ServiceHandover(swarm, "app_web", None)
    rollout_wait.wait_or_roll_back(
        swarm, props, ports, handover, None, rolls_back=False, was_running=False
    )


def stop_the_lab(swarm):
    stopping.stop_all(swarm, [])


STOPS = [
    hold_and_wait,
    stop_for_a_move,
    stop_for_newer_data,
    stop_after_its_only_run,
    deploy_zero_replicas,
    stop_the_lab,
]


@pytest.mark.parametrize("misses", [0, 1, 2])
@pytest.mark.parametrize("stop", STOPS)
def test_a_stop_is_sent_until_swarm_has_followed_it_and_no_more_often(stop, misses, monkeypatch):
    monkeypatch.setattr(downgrade_holds, "describe_held_service", repr)
    monkeypatch.setattr(rollout_wait, "wait_converged", lambda *_, **__: None)
    swarm = Swarm(misses)
    stop(swarm)
    assert [spec["Mode"]["Replicated"]["Replicas"] for _, spec, _ in swarm.sent] == [0] * (
        misses + 1
    )


def test_a_run_that_the_leader_starts_just_after_a_jobs_stop_is_withdrawn():
    swarm = Swarm(misses=0, node=None)
    jobs.hold(swarm.spec)
    swarm.spec["Mode"] = {"Replicated": {"Replicas": 1}}
    missed_stops.repeat(swarm, "app_web")
    assert [spec["Mode"]["Replicated"]["Replicas"] for _, spec, _ in swarm.sent] == [0]


def test_a_task_of_a_dead_phone_delays_no_stop(clock):
    swarm = Swarm(node="dead")
    missed_stops.repeat(swarm, "app_web")
    assert (swarm.sent, clock.now) == ([], 0)


def test_a_task_that_never_stops_is_an_error():
    with pytest.raises(PhoneError, match="app_web: a task did not stop within 70 s"):
        hold_and_wait(Swarm(misses=100))
