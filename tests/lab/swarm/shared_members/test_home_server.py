"""Scheduled jobs and the host network in a lab with several managers."""

import time

import pytest

from components.members.swarm_init import TASK_HISTORY
from tests.support.lab import members_lab, small_swarm
from tests.support.lab.harness import wait_for
from tests.support.lab.https import make_authority
from tests.support.lab.power import FAULTS
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

WORKER = "phone-4"
JOB = """
services:
  tick:
    image: busybox:1
    command: sh -c 'date +%s >>/data/ticks'
    volumes: ["data:/data"]
    x-cloudlet-schedule: "* * * * *"
  anywhere:
    image: busybox:1
    command: sh -c 'date +%s >>/data/ticks'
    volumes: ["local:/data"]
    deploy: {labels: {cloudlet.leaves-volume: "yes"}}
    x-cloudlet-schedule: "* * * * *"
  page:
    image: busybox:1
    command: httpd -f -p 8123 -h /data
    init: true
    restart: always
    network_mode: host
    volumes: ["data:/data:ro"]
volumes: {data: {}, local: {}}
"""
ENDLESS = """
services:
  endless: {image: "busybox:1", command: sleep 1d, init: true, x-cloudlet-schedule: "* * * * *"}
"""
BY_NAME = "curl -fsk --resolve page-dev.local:443:127.0.0.1 https://page-dev.local/ticks || true"
MINUTES = 10
ON_TIME_SECONDS = 20


def ticks(lab, stack, phone=WORKER, volume="data"):
    file = f"/var/lib/docker/volumes/{stack.name}_{volume}/_data/ticks"
    return [int(line) for line in lab.on(phone, f"cat {file} || true").split()]


def sleep_until(moment):
    time.sleep(max(0, moment - time.time()))


class TestAJobEachMinute:
    def test_it_follows_its_volume_and_so_does_a_name_in_the_host_network(self, lab, own_stack):
        own_stack.write(JOB, "compose")
        change_settings(lab, names={"page": f"{own_stack.name}_page:8123"}, proxyNetwork="perStack")
        lab.lab_up()
        make_authority(lab)
        lab.up().ok()
        volume = f"{own_stack.name}_data"
        if lab.on(WORKER, f"docker volume ls -q -f name={volume}"):
            lab.operations("move", volume, "phone-3", "--yes").ok()
        moved = lab.operations("move", volume, WORKER, "--yes").ok().output
        assert f"stopping {own_stack.name}_tick" in moved

    def test_no_run_is_doubled_and_at_most_one_is_late_if_the_leader_dies(self, lab, own_stack):
        first = int(time.time() + 10) // 60 + 1
        leader = members_lab.leader(lab)
        # The worst moment: a run is due while the managers elect a leader.
        sleep_until((first + 2) * 60 - 3)
        members_lab.cut_power(lab, leader)
        page = lab.on(members_lab.leader(lab), BY_NAME)
        sleep_until((first + 5) * 60 - 10)
        members_lab.switch_on(lab, leader)
        sleep_until((first + MINUTES - 1) * 60 + ON_TIME_SECONDS + 1)
        anywhere = [at for phone in lab.phones for at in ticks(lab, own_stack, phone, "local")]
        for times in (ticks(lab, own_stack), sorted(anywhere)):
            runs = [divmod(at - first * 60, 60) for at in times if at >= first * 60]
            print(f"\nminute and second of each run: {runs}")
            assert len({minute for minute, _ in runs}) == len(runs)
            assert sum(second <= ON_TIME_SECONDS for _, second in runs) >= MINUTES - 1
        assert page.startswith(str(ticks(lab, own_stack)[0])), "the proxy skips a phone that is off"

    def test_old_runs_leave_only_a_few_tasks_and_containers(self, lab, own_stack):
        job = f"{own_stack.name}_tick"
        # Swarm trims the history a moment after a run has begun.
        most = TASK_HISTORY + 1
        assert len(small_swarm.ask(lab, f"docker service ps -q {job}").split()) <= most
        assert len(lab.on(WORKER, f"docker ps -aq -f name={job}").split()) <= most
        members_lab.assert_whole(lab)


def test_no_run_starts_beside_one_whose_phone_is_off_the_wifi(lab, own_stack):
    def runs():
        ask = f"docker ps -q -f name={own_stack.name}_endless"
        return [(phone, run) for phone in lab.phones for run in lab.on(phone, ask).split()]

    own_stack.write(ENDLESS)
    lab.up().ok()
    assert wait_for(runs, 60 + ON_TIME_SECONDS, pause=2)
    [(phone, _)] = first = runs()
    with FAULTS.wifi(phone):
        assert wait_for(
            lambda: members_lab.nodes(lab).get(phone) == "Down", small_swarm.MISSED_SECONDS
        )
        sleep_until((time.time() // 60 + 1) * 60 + ON_TIME_SECONDS)
        assert runs() == first
        assert "switch that phone on" in lab.operations("run", "endless").output
    assert wait_for(lambda: runs() not in ([], first), members_lab.BACK_SECONDS + 60, pause=2)
    assert len(runs()) == 1
    members_lab.assert_whole(lab)
