"""Faults that a phone ends by itself after a timeout. They overlap, to share the wait."""

import subprocess
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack

import pytest

from components.phones.docker_config import put_keys
from components.remote.ssh import PhoneError
from tests.support.lab.asking import (
    WIFI_PASSWORD,
    container,
    host_of,
    join,
    ready,
    rules_by_chain,
    whole,
)
from tests.support.lab.harness import PHONES, wait_for

pytestmark = pytest.mark.slow

CLOSE_SSH = "iptables -{} INPUT -p tcp --dport 22 -j DROP 2>/dev/null"


def refuse_the_password_once(lab, phone):
    """Returns whether the phone is on the wifi again in time."""

    def is_on_wifi():
        return "wlan0:connected" in lab.on(phone, "nmcli -t -f DEVICE,STATE device").split()

    lab.lab("air", phone, "remove", "cloudlet").ok()
    assert wait_for(lambda: not is_on_wifi(), 10)
    lab.lab("air", phone, "add", "cloudlet", "--password", "a-router-that-starts").ok()
    reason = "nmcli -g GENERAL.REASON device show wlan0"
    try:
        assert wait_for(lambda: "Secrets were required" in lab.on(phone, reason), 10)
    finally:
        lab.lab("air", phone, "add", "cloudlet", "--password", WIFI_PASSWORD).ok()
    return wait_for(is_on_wifi, 45, pause=2)


def fail(lab, phone, change):
    """Returns the error of the change, and the phone before and after it."""
    before = whole(lab, phone)
    with pytest.raises(PhoneError) as error:
        change()
    return error, before, whole(lab, phone)


def join_a_wifi_without_gateway(lab, phone):
    lab.lab("air", phone, "add", "dead-end", "--password", WIFI_PASSWORD, "--no-route").ok()
    try:
        return fail(lab, phone, lambda: join(lab, phone, "dead-end"))
    finally:
        lab.lab("air", phone, "remove", "dead-end").ok()


def join_a_wifi_without_ssh(lab, phone):
    """SSH is closed for as long as the new profile is the active one."""
    add, check, delete = map(CLOSE_SSH.format, "ACD")
    watch = f"""while sleep 0.1 && [ ! -e /run/open-again ]; do
        if nmcli -t -f NAME connection show --active | grep -q candidate
        then {check} || {add}; else {delete}; fi
    done"""

    def switch():
        watcher = subprocess.Popen(["docker", "exec", container(phone), "sh", "-c", watch])
        try:
            join(lab, phone, "island")
        finally:
            lab.on(phone, "touch /run/open-again")
            watcher.wait(timeout=20)
            lab.on(phone, f"rm /run/open-again; {delete} || true")
            lab.lab("air", phone, "remove", "island").ok()

    lab.lab("air", phone, "add", "island", "--password", WIFI_PASSWORD).ok()
    # The first rule makes a chain, which stays.
    lab.on(phone, f"{add}; {delete}")
    return fail(lab, phone, switch)


def give_docker_an_impossible_folder(lab, phone):
    keys = {"data-root": "/proc/no-such-place"}
    return fail(lab, phone, lambda: put_keys(host_of(lab, phone), keys))


FAULTS = {
    "phone-1": (refuse_the_password_once, join_a_wifi_without_gateway),
    "phone-2": (join_a_wifi_without_ssh,),
    "phone-3": (refuse_the_password_once, give_docker_an_impossible_folder),
    "phone-4": (give_docker_an_impossible_folder,),
}


@pytest.fixture(scope="class")
def outcomes(lab):
    """The future of each fault, by fault and phone. A phone has one fault at a time."""
    futures = {}
    with ExitStack() as queues:
        for phone, faults in FAULTS.items():
            queue = queues.enter_context(ThreadPoolExecutor(1))
            futures |= {(fault, phone): queue.submit(fault, lab, phone) for fault in faults}
    return futures


class TestRollbacks:
    @pytest.mark.parametrize("phone", ["phone-1", "phone-3"], ids=["OpenRC", "systemd"])
    def test_a_phone_returns_to_a_wifi_that_refused_its_password_once(self, outcomes, phone):
        assert outcomes[refuse_the_password_once, phone].result()

    def test_a_wifi_without_a_gateway_is_rolled_back(self, outcomes):
        error, before, after = outcomes[join_a_wifi_without_gateway, "phone-1"].result()
        error.match("^phone-1 joined wifi 'dead-end' but got no gateway .* is on wifi 'cloudlet'")
        assert after == before

    def test_a_phone_that_cannot_be_reached_on_its_new_wifi_goes_back_by_itself(self, outcomes):
        error, before, after = outcomes[join_a_wifi_without_ssh, "phone-2"].result()
        error.match("joined wifi 'island', but cloudlet could not reach")
        assert after == before

    def test_all_phones_are_in_the_swarm_again(self, lab, outcomes):
        assert wait_for(lambda: all(ready(lab, phone) for phone in PHONES), 60)

    @pytest.mark.parametrize("phone", ["phone-4", "phone-3"], ids=["OpenRC", "systemd"])
    def test_a_file_with_which_docker_does_not_run_is_rolled_back(self, lab, outcomes, phone):
        error, before, after = outcomes[give_docker_an_impossible_folder, phone].result()
        error.match(rf"(?s)^{phone}: Docker did not start with the new .*/proc/no-such")
        assert after.pop("dockerd") != before.pop("dockerd")
        rules = rules_by_chain(before.pop("rules"))
        del after["rules"]
        assert after == before
        # Docker writes the swarm's rules only when it is a member again.
        assert rules_by_chain(whole(lab, phone)["rules"]) == rules
