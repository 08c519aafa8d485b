"""Two phones recover from a wifi drop, a power cut and heat, and nobody runs a command."""

import time

import pytest

from tests.lab.support import small_swarm
from tests.lab.support.harness import wait_for
from tests.lab.support.monitoring import BATTERY
from tests.lab.support.power import PROMISED_SECONDS, cut_power, first_fault, switch_on

pytestmark = pytest.mark.phones(2)

ROLES = {"phone-1": "manager", "phone-2": "worker"}
STACK = """
x-web: &web {image: "busybox:1", command: httpd -f -h /etc, stop_signal: SIGKILL}
services:
  everywhere: {<<: *web, deploy: {mode: global}}
  anywhere: *web
"""
# The hot phone and the leader each look once a minute. The part `outages` keeps that timer.
LOOK_MORE_OFTEN = """cd /var/lib/cloudlet && grep -q 'sleep 60 &' drain-phones &&
sed -i 's/sleep 60 &/sleep 5 \\&/' drain-phones && rc-service cloudlet-drain-phones restart"""
DRAIN_SECONDS = 150


def all_answer():
    return not first_fault(ROLES, ["everywhere:80:2", "anywhere:80:1"])


@pytest.fixture(scope="module")
def web(lab):
    file = lab.folder / "web.yml"
    file.write_text(STACK)
    small_swarm.configure(lab, ROLES, stacks={"power": {"file": str(file)}})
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
    cut_power(ROLES)
    switch_on("phone-2", "phone-1")
    assert wait_for(all_answer, PROMISED_SECONDS)


def test_a_service_moves_off_a_hot_phone(web):
    def holders():
        return [phone for phone in ROLES if web.on(phone, "docker ps -q -f name=power_anywhere")]

    for phone in ROLES:
        # The program must have started by itself after the power cut.
        web.on(phone, "rc-service cloudlet-drain-phones status")
        web.on(phone, LOOK_MORE_OFTEN)
    (hot,) = holders()
    web.on(hot, f"echo 600 >{BATTERY}/temp")
    cool = [phone for phone in ROLES if phone != hot]
    assert wait_for(lambda: holders() == cool, DRAIN_SECONDS), holders()
