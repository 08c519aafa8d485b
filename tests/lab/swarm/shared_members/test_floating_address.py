"""An address that outlives the phone that has it."""

from tests.support.lab import members_lab
from tests.support.lab.floating_address import ADDRESS, MANAGERS, PAGE, answers, holders
from tests.support.lab.harness import wait_for
from tests.support.lab.power import FAULTS
from tests.support.lab.shared_lab import change_settings

# keepalived reads the shorter delay at the phone's next boot.
RETURN_SOONER = """cd /var/lib/cloudlet/floating-address &&
grep 'preempt_delay 180' keepalived.conf &&
sed -i 's/preempt_delay 180/preempt_delay 5/' keepalived.conf"""


class TestAFloatingAddress:
    def test_the_first_manager_has_it_and_the_page_answers_there(self, lab, own_stack):
        own_stack.write(PAGE)
        change_settings(lab, floatingAddress=ADDRESS)
        lab.up().ok()
        assert holders(lab) == ["phone-1"]
        assert wait_for(lambda: answers(lab), 30)
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_another_manager_serves_the_page_when_that_phone_dies(self, lab):
        lab.on("phone-1", RETURN_SOONER)
        FAULTS.switch("kill", "phone-1")
        assert wait_for(lambda: len(holders(lab, MANAGERS[1:])) == 1, 30)
        assert wait_for(lambda: answers(lab), 30)

    def test_it_returns_to_the_first_manager_after_its_boot(self, lab):
        members_lab.switch_on(lab, "phone-1")
        # The real delay leaves the phone's tasks this time to start.
        members_lab.assert_whole(lab)
        assert wait_for(lambda: holders(lab) == ["phone-1"], 60), holders(lab)
        assert wait_for(lambda: answers(lab), 30)

    def test_a_stopped_keepalived_is_named_by_a_refresh_and_repaired(self, lab):
        lab.on("phone-1", "rc-service cloudlet-address stop")
        assert wait_for(lambda: len(holders(lab, MANAGERS[1:])) == 1, 30)
        lab.pulumi("refresh", "--yes", "--skip-preview").ok()
        planned = lab.pulumi("preview").ok().output
        assert "phone-1: keepalived does not run; `make up` repairs it" in planned
        lab.up().ok()
        assert "started" in lab.on("phone-1", "rc-service cloudlet-address status 2>&1")

    def test_no_phone_keeps_it_when_the_setting_is_gone(self, lab):
        members_lab.restore_file(lab)
        lab.up().ok()
        assert holders(lab) == []
        assert not [phone for phone in MANAGERS if "keepalived" in lab.on(phone, "ps -eo comm")]
