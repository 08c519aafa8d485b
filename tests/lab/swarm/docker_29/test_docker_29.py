"""cloudlet on phones with Docker 29: what a restart of Docker and a lost wifi leave behind."""

from __future__ import annotations

import os
import time
from functools import partial

import pytest

from tests.support.lab.harness import PHONES, Lab, wait_for
from tests.support.lab.small_swarm import KEEPER, all_run, has_leader, running, settle

pytestmark = pytest.mark.slow

RESTART = """
if [ -d /run/systemd/system ]; then systemctl restart docker
else rc-service docker restart; fi 2>&1
"""
# Asks Docker's own name server, from the network of a task of `web`.
LOOK_UP = """
task=$(docker ps -q -f name=still_web | head -n 1)
nsenter -t "$(docker inspect -f '{{.State.Pid}}' "$task")" -n busybox nslookup keeper 127.0.0.11 |
    grep ^Name:
"""
ROUNDS = int(os.environ.get("CLOUDLET_RESTARTS", "1"))
# Short enough for the phone's tasks to stay.
AWAY_SECONDS = 10
# Docker may take a minute to find all names again.
NAMES_SECONDS = 120


def is_back(lab: Lab, phone: str) -> bool:
    """Asks the phone, too, because the managers list its old tasks until it reports their end."""
    try:
        there = lab.on(phone, "docker ps -q -f name=still_").split()
        if not has_leader(lab):
            return False
        listed = sum(phones.count(phone) for phones in running(lab).values())
        return len(there) == listed and all_run(lab)
    except AssertionError:
        # Its Docker is still starting, or the managers elect a leader.
        return False


@pytest.mark.promise("docker-29")
def test_tasks_run_on_every_phone_whose_docker_somebody_restarts(lab: Lab) -> None:
    shown = "docker version --format '{{.Server.Version}}'"
    assert {lab.on(phone, shown).partition(".")[0] for phone in PHONES} == {"29"}
    for _ in range(ROUNDS):
        for phone in PHONES:
            lab.on(phone, RESTART)
            assert wait_for(partial(is_back, lab, phone), 120), running(lab)
    for phone in PHONES:
        assert "vx-" not in lab.on(phone, "ls /sys/class/net")
    settle(lab)


def test_a_phone_that_was_off_the_wifi_finds_services_by_name_again(lab: Lab) -> None:
    away = next(phone for phone in running(lab)["still_web"] if phone != KEEPER)
    lab.on(away, LOOK_UP)
    lab.lab("wifi", away, "off").ok()
    time.sleep(AWAY_SECONDS)
    lab.lab("wifi", away, "on").ok()

    def finds() -> bool:
        try:
            return bool(lab.on(away, LOOK_UP))
        except AssertionError:
            return False

    assert wait_for(finds, NAMES_SECONDS)
    settle(lab)


# A manager with systemd and a volume, and a worker with OpenRC.
@pytest.mark.parametrize("phone", ["phone-2", "phone-4"])
def test_a_rebooted_phone_is_back_by_itself(lab: Lab, phone: str) -> None:
    assert (
        f"{phone} was back in the swarm"
        in lab.operations("drill-reboot", "--yes", phone).ok().output
    )
    assert wait_for(partial(is_back, lab, phone), 120), running(lab)
