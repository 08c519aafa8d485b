"""A public name after faults of the phones, and after edits. With -s, it prints the times."""

import time
from contextlib import ExitStack

import pytest

from tests.support.lab import rented_server
from tests.support.lab.daily_stack import becomes_well
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.https import ADDRESS, phones_of
from tests.support.lab.power import FAULTS
from tests.support.lab.public_lab import DOMAIN, HOSTNAMES, WIKI, go_outside, key_file, stacks
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow


@pytest.fixture(scope="class", autouse=True)
def outside(visitor):
    go_outside(visitor)


def seconds_until_it_answers(visitor, since):
    """Until the first of 20 answers in a row, because only one of the two tunnels may be dead."""
    first, answers = time.monotonic(), 0
    while answers < 20:
        assert time.monotonic() - since < 180
        if "<form" in visitor.get(WIKI, "--max-time 2"):
            answers += 1
        else:
            time.sleep(0.5)
            first, answers = time.monotonic(), 0
    return first - since


def test_the_name_answers_again_after_the_wifi_was_gone(lab, visitor):
    with ExitStack() as faults:
        for phone in PHONES:
            faults.enter_context(FAULTS.wifi(phone))
        # Long enough for both ends of a tunnel to give it up.
        time.sleep(25)
        assert "<form" not in visitor.get(WIKI)
    seconds = seconds_until_it_answers(visitor, time.monotonic())
    print(f"\nafter the wifi came back: {seconds:.0f} s")
    assert seconds < 60
    assert wait_for(rented_server.has_both_tunnels, 60)
    becomes_well(lab)


def test_the_name_answers_within_a_minute_after_the_tunnels_phone_is_killed(lab, visitor):
    """The phone also has a proxy, and is the leader if that has a tunnel."""
    is_leader = "docker node inspect self -f {{.ManagerStatus.Leader}}"
    tunnels = phones_of(lab, "tunnel_ssh")
    assert len(tunnels) == 2
    victim = max(tunnels, key=lambda phone: "true" in lab.on(phone, is_leader))
    assert wait_for(rented_server.has_both_tunnels, 30)
    stale_ports = rented_server.log().count("Timeout, client not responding")
    # A killed container would close its connections, which a phone without power cannot.
    killed = time.monotonic()
    lab.on(victim, "ip link set wlan0 down")
    lab.lab("kill", victim).ok()
    seconds = seconds_until_it_answers(visitor, killed)
    print(f"\nafter the tunnel's phone was killed: {seconds:.0f} s")
    assert seconds < 60
    assert wait_for(rented_server.has_both_tunnels, 90)
    assert rented_server.log().count("Timeout, client not responding") > stale_ports
    lab.lab("start", victim).ok()
    assert wait_for(lambda: "public_proxy" in lab.on(victim, "docker ps || true"), 120)
    becomes_well(lab)


class TestTheOwnerEditsTheTunnel:
    def test_a_name_that_is_private_again_does_not_answer_outside(self, lab, visitor):
        change_settings(lab, names=HOSTNAMES | {"wiki": HOSTNAMES["wiki"] | {"public": False}})
        lab.up().ok()
        assert visitor.get(WIKI, "-w '%{http_code}'") == "404"

    def test_up_fails_if_the_server_has_a_different_host_key(self, lab):
        other = " ".join(key_file(lab).with_suffix(".pub").read_text().split()[:2])
        change_settings(lab, stacks=stacks(lab, other))
        failed = lab.up()
        assert failed.status != 0
        assert "Host key verification failed" in failed.output

    def test_without_the_tunnel_nothing_public_stays_and_the_name_answers_on_the_wifi(
        self, lab, visitor
    ):
        change_settings(lab, stacks={name: lab.value("stacks")[name] for name in HOSTNAMES})
        lab.up().ok()
        listed = lab.on("phone-1", "docker service ls; docker network ls; docker config ls")
        assert "public" not in listed
        assert "tunnel" not in listed
        on_the_wifi = f"--insecure --resolve wiki.{DOMAIN}:443:{ADDRESS}"
        assert "<title>wiki<" in visitor.get(WIKI, on_the_wifi)
