"""Two phones recover from a wifi drop, a power cut and heat, and nobody runs a command."""

import subprocess
import time

import pytest
import swarmkit
from asking import container
from labkit import python_on, wait_for
from monitorkit import BATTERY
from powerkit import PROMISED_SECONDS, switch_on

pytestmark = pytest.mark.phones(2)

ROLES = {"phone-1": "manager", "phone-2": "worker"}
STACK = """
x-web: &web {image: "busybox:1", command: httpd -f -h /etc, stop_signal: SIGKILL}
services:
  everywhere: {<<: *web, deploy: {mode: global}}
  anywhere: *web
"""
# The hot phone and the leader each look once a minute.
DRAIN_SECONDS = 150


def all_answer():
    """Whether a task on each phone finds every task by name, and gets its answer."""
    for phone in ROLES:
        ask = python_on(
            phone, "ask_services.py", "web_everywhere", "everywhere:80:2", "anywhere:80:1"
        )
        done = subprocess.run(ask, input="", capture_output=True, text=True, check=False)
        if done.returncode or done.stdout.strip():
            return False
    return True


@pytest.fixture(scope="module")
def web(lab):
    file = lab.folder / "web.yml"
    file.write_text(STACK)
    swarmkit.configure(lab, ROLES, stacks={"web": {"file": str(file)}})
    lab.up().ok()
    assert wait_for(all_answer, 30)
    return lab


def test_all_services_answer_again_after_a_wifi_drop(web):
    web.lab("wifi", "phone-2", "off").ok()
    # Long enough for Swarm to call the phone down.
    time.sleep(20)
    assert not all_answer()
    web.lab("wifi", "phone-2", "on").ok()
    assert wait_for(all_answer, PROMISED_SECONDS)


def test_all_services_answer_again_after_a_power_cut(web):
    subprocess.run(["docker", "kill", *map(container, ROLES)], check=True, capture_output=True)
    switch_on("phone-2", "phone-1")
    assert wait_for(all_answer, PROMISED_SECONDS)


def test_a_service_moves_off_a_hot_phone(web):
    def holders():
        return [phone for phone in ROLES if web.on(phone, "docker ps -q -f name=web_anywhere")]

    (hot,) = holders()
    web.on(hot, f"echo 600 >{BATTERY}/temp")
    cool = [phone for phone in ROLES if phone != hot]
    assert wait_for(lambda: holders() == cool, DRAIN_SECONDS), holders()
