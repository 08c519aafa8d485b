"""The owner gets a message when a phone is cut off, drained or dead."""

import pytest

from tests.lab.support.harness import PHONES, Lab, wait_for
from tests.lab.support.monitoring import BATTERY, MESSAGE_SECONDS, holder

pytestmark = pytest.mark.slow

GOSSIP = """
for way in INPUT OUTPUT; do
    for kind in tcp udp; do iptables -w -%s $way -p $kind --dport 7946 -j DROP; done
done
"""


def test_the_owner_hears_if_phones_do_not_find_the_services_of_one(watched: Lab, owner) -> None:
    """That phone sends its heartbeats, so Swarm calls it ready and its tasks running.

    It finds nobody, and each of the others may find it again for moments. So the first message may
    come from any phone.
    """
    before = set(owner.told)
    busy = {holder(watched, "prometheus"), holder(watched, "alertmanager")}
    lost = next(phone for phone in reversed(PHONES) if phone not in busy)
    watched.on(lost, GOSSIP % "I")
    expected = {("NamesMissing", phone) for phone in PHONES}
    assert wait_for(lambda: owner.told - before, MESSAGE_SECONDS), owner.told
    watched.on(lost, GOSSIP % "D")
    assert owner.told - before <= expected


def availability(lab: Lab) -> str:
    (phone,) = lab.on("phone-1", "docker node ls -q -f node.label=cloudlet.phone=phone-3").split()
    return lab.on("phone-1", f"docker node inspect -f '{{{{.Spec.Availability}}}}' {phone}").strip()


def test_a_hot_phone_is_drained_and_comes_back_without_a_computer(watched: Lab, owner) -> None:
    watched.on("phone-3", f"echo 600 >{BATTERY}/temp")
    assert wait_for(lambda: availability(watched) == "drain", 200)
    assert wait_for(lambda: ("PhoneDrained", "phone-3") in owner.told, 200)
    assert not watched.on("phone-3", "docker ps -q")
    assert "phone-3 runs no services for now" in watched.operations("status").ok().output
    watched.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    # Cooler than the limit, but not by enough.
    watched.on("phone-3", f"echo 500 >{BATTERY}/temp")
    assert not wait_for(lambda: availability(watched) == "active", 150)
    watched.on("phone-3", f"echo 300 >{BATTERY}/temp")
    assert wait_for(lambda: availability(watched) == "active", 200)


def test_the_owner_hears_of_a_dead_phone_and_its_service(watched: Lab, owner) -> None:
    before = set(owner.told)
    # The service `keeper` may run on this phone only.
    watched.lab("stop", "phone-4").ok()
    wanted = {("PhoneSilent", "phone-4"), ("ServiceDown", "still_keeper")}
    assert wait_for(lambda: owner.told - before >= wanted, MESSAGE_SECONDS), owner.told
    assert owner.told - before == wanted
