"""A manager becomes a second worker; Swarm wrongly calls a worker ready, or keeps it down."""

import json
import time
from contextlib import contextmanager

import pytest

from tests.support.lab import members_lab
from tests.support.lab.asking import ready
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.members_lab import configure, global_task, nodes
from tests.support.lab.phones import switch
from tests.support.lab.small_swarm import MISSED_SECONDS, MUTE, USUAL, all_run, ask, settle

pytestmark = pytest.mark.slow

MANAGERS = PHONES[:2]
DEMOTED = "phone-3"
SWARM = {"heartbeat": "2s"}
TRIES = 10
# The watchdog would have read the leader's list four more times.
SECOND_RESTART_SECONDS = 40
# Docker does this by itself only now and then.
LOSE_CONTACT_AS_WORKER = f"""(
while [ "$(docker info --format '{{{{.Swarm.ControlAvailable}}}}')" = true ]; do sleep 0.1; done
{MUTE}
) </dev/null >/dev/null 2>&1 &"""


@contextmanager
def slow_leader(lab, worker):
    """The leader can store nothing while the other manager sleeps."""
    (other,) = set(MANAGERS) - {members_lab.leader(lab)}
    rule = f"OUTPUT -d {lab.value('phones')[other]['address']} -p tcp --dport 2377 -j REJECT"
    lab.on(worker, f"iptables -I {rule}")
    switch(lab, worker, "stop", "docker")
    lab.on(other, "kill -STOP $(pidof dockerd)")
    try:
        yield
    finally:
        lab.on(other, "kill -CONT $(pidof dockerd)")
        lab.on(worker, f"iptables -D {rule}")


def gets_stuck(lab, worker):
    """Tries to make Swarm keep the phone "down" for good.

    That happens if the phone comes back just when its last heartbeat expires. The leader first
    stores "ready" and then stops the old heartbeat's timer. If the timer ends between these two,
    the leader stores "down", and later heartbeats do not change that.
    """
    assert wait_for(lambda: nodes(lab) == dict.fromkeys(PHONES, "Ready"), 90)
    assert wait_for(lambda: ready(lab, worker), 90)
    with slow_leader(lab, worker):
        until = time.monotonic() + 5
        lab.on(worker, "systemctl --no-block start docker || rc-service docker start")
        time.sleep(max(0, until - time.monotonic()))
    time.sleep(1)
    connected = lab.on(worker, "docker info --format '{{.Swarm.LocalNodeState}}'") == "active\n"
    return connected and not wait_for(lambda: ready(lab, worker), 4)


def daemons(lab):
    return {phone: lab.on(phone, "pidof dockerd") for phone in PHONES}


@contextmanager
def drained(lab, phone):
    """Without tasks, Docker stops and starts within the three heartbeats."""
    ask(lab, f"docker node update --availability drain {phone}")
    assert wait_for(lambda: not lab.on(phone, "docker ps -q"), MISSED_SECONDS)
    yield
    ask(lab, f"docker node update --availability active {phone}")


class TestTwoManagersAndTwoWorkers:
    @pytest.fixture(scope="class")
    @classmethod
    def restarts(cls):
        """For each phone whose watchdog has restarted Docker: the new process, and the time."""
        return {}

    def test_up_ends_only_when_the_demoted_phone_runs_its_tasks_again(self, lab):
        """Swarm calls a demoted manager ready while that phone still looks for another manager."""
        configure(lab, USUAL | {DEMOTED: "worker"}, swarm=SWARM)
        lab.on(DEMOTED, LOSE_CONTACT_AS_WORKER)
        with lab.running_up(f"Membership swarm-{DEMOTED} updating") as up:
            assert wait_for(lambda: nodes(lab).get(DEMOTED) == "Down", MISSED_SECONDS)
            assert up.poll() is None
            lab.on(DEMOTED, "nft delete table ip mute")
        assert up.returncode == 0
        assert all_run(lab)
        assert global_task(lab, DEMOTED)
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    @pytest.mark.parametrize("worker", ["phone-3", "phone-4"], ids=["systemd", "openrc"])
    def test_a_phone_that_swarm_keeps_down_restarts_its_docker(self, lab, restarts, worker):
        with drained(lab, worker):
            before = daemons(lab)
            assert any(gets_stuck(lab, worker) for _ in range(TRIES))
            before[worker] = lab.on(worker, "pidof dockerd")
            assert wait_for(lambda: ready(lab, worker), 60)
        after = daemons(lab)
        assert [phone for phone in PHONES if after[phone] != before[phone]] == [worker]
        assert "Swarm kept it down" in lab.on(worker, "tail -n 1 /var/lib/cloudlet/repairs")
        restarts[worker] = (after[worker], time.monotonic())

    def test_a_plan_shows_only_the_phone_that_goes_and_the_one_that_is_promoted(self, lab):
        configure(lab, dict.fromkeys(PHONES[:3], "manager"), swarm=SWARM)
        shown = lab.pulumi("preview", "--json").ok().output
        steps = json.loads(shown[shown.index("{") :])["steps"]
        changed = {(it["op"], it["urn"].rpartition("::")[2]) for it in steps if it["op"] != "same"}
        gone = {(op, name) for op, name in changed if op == "delete" and "phone-4" in name}
        # The other two check that the change separates no service from its volume.
        updated = (f"swarm-{DEMOTED}", "volumes", "volume-labels")
        assert changed - gone == {("update", name) for name in updated}
        assert ("delete", "swarm-phone-4") in gone

    def test_the_worker_is_promoted_again(self, lab):
        members_lab.restore_file(lab)
        settle(lab)
        members_lab.assert_whole(lab)

    def test_each_docker_has_restarted_only_once(self, lab, restarts):
        assert len(restarts) == 2
        for phone, (process, since) in restarts.items():
            time.sleep(max(0, since + SECOND_RESTART_SECONDS - time.monotonic()))
            assert lab.on(phone, "pidof dockerd") == process
