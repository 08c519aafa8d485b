"""`up` is killed with -9 in the middle of each change of a member."""

import os

import pytest

from tests.support.lab.admins import assert_matches_its_file
from tests.support.lab.harness import own_configuration
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

# Seconds from the start of a change until the kill. The full series is "0.1 0.8".
MOMENTS = [float(each) for each in os.environ.get("CLOUDLET_KILL_AFTER", "0.8").split()]


def give_role(lab, role):
    """Writes the role of phone-2 into the lab's file. None takes the phone out."""
    phones = own_configuration(len(lab.phones))["cloudlet:phones"]
    phones["phone-2"]["role"] = role
    change_settings(lab, phones={name: phone for name, phone in phones.items() if phone["role"]})


@pytest.mark.parametrize("later", MOMENTS, scope="class")
class TestKilledChangesOfAMember:
    def test_a_demotion_continues_and_shows_no_row_of_its_refresh(self, lab, later):
        give_role(lab, "worker")
        lab.kill_up_when("Membership swarm-phone-2 updating", later=later)
        output = lab.up().ok().output
        assert "The last run was interrupted in swarm-phone-2: reading the phones again." in output
        assert "refreshing" not in output
        assert_matches_its_file(lab)

    def test_a_removal_continues_that_was_killed_while_tasks_left_the_phone(self, lab, later):
        give_role(lab, None)
        lab.kill_up_when("phone-2: 1 task left", later=later)
        lab.up().ok()
        assert_matches_its_file(lab)

    def test_a_join_continues(self, lab, later):
        give_role(lab, "worker")
        lab.kill_up_when("Membership swarm-phone-2 creating", later=later)
        lab.up().ok()
        assert_matches_its_file(lab)

    def test_a_promotion_continues(self, lab, later):
        give_role(lab, "manager")
        lab.kill_up_when("Membership swarm-phone-2 updating", later=later)
        lab.up().ok()
        assert_matches_its_file(lab)


def test_a_removal_continues_that_was_killed_before_its_drain(lab):
    give_role(lab, None)
    # The drain is the first change of a removal, and no line announces it.
    lab.kill_up_when("Membership swarm-phone-2 deleting")
    lab.up().ok()
    assert_matches_its_file(lab)
