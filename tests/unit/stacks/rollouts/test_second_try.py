"""Docker sometimes fails to mount a task's secrets, or stalls an update. `up` tries once more."""

from copy import deepcopy

import pytest

from components.handover.services import ServiceHandover
from components.remote.ssh import PhoneError
from components.stacks.rollouts import rollout_wait
from tests.support import swarm_answers
from tests.support.fake_manager import Manager

pytestmark = pytest.mark.usefixtures("clock")

NAME = "shop_web"
REMOUNT = "starting container failed: unable to remount dir as readonly: device or resource busy"
CRASH = "task: non-zero exit (1)"


class Swarm(Manager):
    """Is deploying web:2, whose next tasks fail with the ``errors``. It pauses a failed update."""

    def __init__(self, errors, *, is_new):
        self.service, self.errors, self.tasks = swarm_answers.service(NAME), [*errors], []
        self.service["Version"] = {"Index": 1}
        super().__init__(services=self._listed, tasks=lambda _: self.tasks, nodes=[])
        self.answers[f"/services/{NAME}"] = lambda _: deepcopy(self.service)
        self.service["Spec"]["TaskTemplate"]["RestartPolicy"]["Condition"] = "none"
        self.service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"] = "web:1"
        self.wanted = deepcopy(self.service["Spec"])
        self.wanted["TaskTemplate"]["ContainerSpec"]["Image"] = "web:2"
        self.post("", self.wanted)
        if is_new:
            del self.service["PreviousSpec"], self.service["UpdateStatus"]

    @property
    def image(self):
        return self.service["Spec"]["TaskTemplate"]["ContainerSpec"]["Image"]

    def _listed(self, _):
        return [self.service | {"ServiceStatus": {"DesiredTasks": 1}}]

    def post(self, path, body=None, **query):
        super().post(path, body, **query)
        service, is_rollback = self.service, "rollback" in query
        if is_rollback:
            service["Spec"] = service.pop("PreviousSpec")
        else:
            service["PreviousSpec"], service["Spec"] = service["Spec"], deepcopy(body)
        error = self.errors.pop(0) if self.errors and not is_rollback else ""
        state = "rollback_completed" if is_rollback else "paused" if error else "completed"
        service["UpdateStatus"] = {"State": state, "Message": f"update {state}"}
        states = ("failed", "shutdown") if error else ("running", "running")
        task = swarm_answers.task(service, 1, states[0], desired=states[1], error=error)
        self.tasks = [task | {"ID": f"task-{len(self.sent)}"}]

    def request(self, method, path, query, body=None, headers=None):
        if method == "POST":
            return self.post(path, body, **query)
        return super().request(method, path, query, body, headers)


class StalledSwarm(Swarm):
    """Has a global service on two phones. Its first ``stalls`` updates never reach the second one,
    because Swarm waits for a twin task on the first."""

    def __init__(self, stalls):
        self.stalls = stalls
        super().__init__([], is_new=False)

    def _listed(self, _):
        return [self.service | {"ServiceStatus": {"DesiredTasks": 2}}]

    def post(self, path, body=None, **query):
        super().post(path, body, **query)
        service = self.service
        self.wanted["Mode"] = service["Spec"]["Mode"] = {"Global": {}}
        self.tasks = [swarm_answers.task(service, phone) for phone in (1, 2)]
        if self.stalls and "rollback" not in query:
            self.stalls -= 1
            service["UpdateStatus"] = {"State": "updating"}
            self.tasks[1]["Spec"] = service["PreviousSpec"]["TaskTemplate"]
            twin = swarm_answers.task(service, 1, "pending", desired="shutdown")
            self.tasks.append(twin | {"ID": "twin"})


def roll_out(swarm, *, is_new):
    props = {"service": NAME, "spec": swarm.wanted, "start_seconds": 0, "takes_back": True}
    ports, handover = rollout_wait.VersionPorts(), ServiceHandover(swarm, NAME, None)
    rollout_wait.wait_or_roll_back(
        swarm, props, ports, handover, None, rolls_back=not is_new, was_running=not is_new
    )


@pytest.mark.parametrize("is_new", [False, True])
def test_one_failed_mount_does_not_fail_up(is_new):
    swarm = Swarm([REMOUNT], is_new=is_new)
    roll_out(swarm, is_new=is_new)
    assert (swarm.image, swarm.tasks[0]["Status"]["State"]) == ("web:2", "running")


@pytest.mark.parametrize("second", [REMOUNT, CRASH])
def test_after_a_second_failure_the_old_version_runs(second):
    swarm = Swarm([REMOUNT, second, "a third attempt"], is_new=False)
    with pytest.raises(PhoneError, match="the old version runs again") as raised:
        roll_out(swarm, is_new=False)
    assert second in str(raised.value)
    assert swarm.errors == ["a third attempt"]
    assert swarm.image == "web:1"


def test_no_other_failure_is_retried():
    swarm = Swarm([CRASH], is_new=False)
    swarm.log = f"{REMOUNT}\n".encode()
    with pytest.raises(PhoneError, match="non-zero exit"):
        roll_out(swarm, is_new=False)
    assert swarm.image == "web:1"


@pytest.mark.parametrize("rolls_back", [False, True])
def test_an_update_that_a_twin_task_has_stalled_reaches_all_phones(rolls_back):
    swarm = StalledSwarm(1)
    roll_out(swarm, is_new=not rolls_back)
    assert [task["Spec"]["ContainerSpec"]["Image"] for task in swarm.tasks] == ["web:2"] * 2


def test_after_a_second_stall_the_old_version_runs():
    swarm = StalledSwarm(2)
    with pytest.raises(
        PhoneError, match=r"(?s)a task that it never starts.*old version runs again"
    ):
        roll_out(swarm, is_new=False)
    assert swarm.image == "web:1"


def test_the_delay_between_two_phones_is_no_stall(clock):
    swarm, began = StalledSwarm(1), clock.now
    swarm.service["Spec"]["UpdateConfig"] = {"Delay": 60 * 10**9}

    def go_on():
        if clock.now > began + 60:
            swarm.tasks[1]["Spec"] = swarm.tasks[0]["Spec"]

    clock.on_sleep = go_on
    roll_out(swarm, is_new=False)
    assert len(swarm.sent) == 1
