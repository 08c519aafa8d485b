"""The owner gets a message when a phone is dead, cut off or drained."""

import pytest

from tests.support.lab.advice import fix
from tests.support.lab.daily_stack import becomes_well, named
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.monitoring import BATTERY, FLASH
from tests.support.lab.power import FAULTS
from tests.support.lab.self_repair import daemons
from tests.support.lab.shared_lab import change_settings
from tests.support.lab.watched_lab import MESSAGE_SECONDS

GOSSIP = """
for way in INPUT OUTPUT; do
    for kind in tcp udp; do iptables -w -%s $way -p $kind --dport 7946 -j DROP; done
done
"""
# Ends the minute that the program waits before it next looks at the batteries.
LOOK_NOW = """
for program in $(pgrep -f 'drain-phone[s]'); do
    for pause in $(pgrep -P "$program" -x sleep); do kill "$pause"; done
done
"""


def availability(lab):
    """That of phone-3, after each phone has had one more look."""
    for phone in ("phone-3", "phone-1", "phone-2"):
        lab.on(phone, LOOK_NOW)
    (node,) = lab.on("phone-1", "docker node ls -q -f node.label=cloudlet.phone=phone-3").split()
    return lab.on("phone-1", f"docker node inspect -f '{{{{.Spec.Availability}}}}' {node}").strip()


@pytest.mark.promise("alerts")
@pytest.mark.promise("status")
class TestAPhoneDies:
    """phone-4 has the registry, and is the only phone on which the service `keeper` may run."""

    def test_the_owner_hears_of_it_of_its_service_and_of_a_worn_flash(
        self, watched, own_stack, owner
    ):
        watched.on("phone-1", f"echo 0x0b 0x01 >{FLASH}")
        FAULTS.switch("kill", "phone-4")
        wanted = {
            ("FlashWorn", "phone-1"),
            ("PhoneSilent", "phone-4"),
            ("ServiceDown", f"{own_stack.name}_keeper"),
        }
        assert wait_for(lambda: owner.told >= wanted, MESSAGE_SECONDS), owner.told
        assert owner.told == wanted

    def test_status_names_all_that_is_missing_and_its_advice_fixes_it(self, watched, own_stack):
        named(watched, "phone-silent", "phone-4", "Check that the phone")
        named(
            watched, "service-lacks-tasks", f"{own_stack.name}_keeper", "no phone can take a task"
        )
        start = {"Start the phone": lambda: FAULTS.switch("start", "phone-4")}
        fix(watched, "registry", "phone-4", by_hand=start, commands=False)


@pytest.fixture(scope="class")
def without_watchdog(lab):
    """It would restart the Docker of a phone that finds nobody, just when the message is due."""
    change_settings(lab, engine=lab.value("engine") | {"watchdog": False})


@pytest.mark.slow
@pytest.mark.usefixtures("without_watchdog")
class TestAPhoneStaysOnButServesNobody:
    def test_the_owner_hears_of_lost_names_which_return_without_a_reboot(
        self, watched, own_stack, owner
    ):
        """The cut-off phone sends its heartbeats, so Swarm calls it ready and its tasks running.

        It finds nobody, and each of the others may find it again for moments. So the first message
        may come from any phone.
        """
        before = daemons(watched)
        watched.on("phone-4", GOSSIP % "I")
        try:
            named(watched, "name-lost", f"{own_stack.name}_monitoring_prometheus", "phone-4")
            assert wait_for(lambda: owner.told, MESSAGE_SECONDS)
        finally:
            watched.on("phone-4", GOSSIP % "D")
        assert owner.told <= {("NamesMissing", phone) for phone in PHONES}
        becomes_well(watched)
        assert daemons(watched) == before

    def test_a_hot_phone_is_drained_without_a_computer(self, watched, owner):
        watched.on("phone-3", f"echo 600 >{BATTERY}/temp")
        assert wait_for(lambda: availability(watched) == "drain", 200, pause=2)
        assert wait_for(lambda: ("PhoneDrained", "phone-3") in owner.told, MESSAGE_SECONDS)
        # With short timers, the message can come within the tasks' stop_grace_period.
        assert wait_for(lambda: not watched.on("phone-3", "docker ps -q"), 30)
        assert "phone-3 runs no services for now" in watched.operations("status").ok().output
        watched.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_it_comes_back_when_it_is_well_below_the_limit(self, watched):
        watched.on("phone-3", f"echo 500 >{BATTERY}/temp")
        assert not wait_for(lambda: availability(watched) == "active", 10, pause=2)
        watched.on("phone-3", f"echo 296 >{BATTERY}/temp")
        assert wait_for(lambda: availability(watched) == "active", 200, pause=2)
        becomes_well(watched)
