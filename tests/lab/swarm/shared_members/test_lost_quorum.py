"""Two of three managers die. They come back; or they do not, and the third one goes on alone."""

import pytest

from tests.support.lab import members_lab
from tests.support.lab.daily_stack import named, problems
from tests.support.lab.harness import PHONES, wait_for
from tests.support.lab.members_lab import BACK_SECONDS, DOCKERS_WORDS
from tests.support.lab.power import FAULTS
from tests.support.lab.small_swarm import ask

MANAGERS = PHONES[:3]
NEXT_STEPS = "Start the managers that are off. If that is impossible, `make recover PHONE=…`"
SERVICES = "docker service ls --format {{.Name}} || true"


class TestALostQuorum:
    @pytest.fixture(scope="class")
    @classmethod
    def last(cls, lab):
        """The manager that stays. Only the leader answers for a moment without a quorum."""
        return members_lab.leader(lab)

    @pytest.fixture(scope="class")
    @classmethod
    def others(cls, last):
        return [phone for phone in MANAGERS if phone != last]

    def test_recover_is_refused_while_the_swarm_has_quorum(self, lab, last):
        assert "the swarm has quorum" in lab.operations("recover", last).output

    def test_status_names_the_loss_before_the_leader_has_noticed_it(self, lab, others):
        FAULTS.switch("kill", *others)
        found = problems(lab)
        assert NEXT_STEPS in found["majority-lost", ""]
        assert {("phone-silent", phone) for phone in others} <= found.keys()

    def test_status_names_the_loss_when_no_manager_answers_any_more(self, lab):
        assert "majority" in named(lab, "no-manager", "", NEXT_STEPS)
        shown = lab.operations("status").ok().output
        assert NEXT_STEPS in shown
        assert not DOCKERS_WORDS.search(shown), shown

    def test_refresh_and_up_fail_with_the_next_steps(self, lab):
        members_lab.configure(lab, labels={"phone-4": {"shelf": "top"}})
        for done in (lab.pulumi("refresh", "--yes"), lab.up()):
            assert done.status != 0, done.output
            assert "the swarm has lost the majority of its managers: " in done.output
            assert NEXT_STEPS in done.output
            assert not DOCKERS_WORDS.search(done.output), done.output
            assert "Traceback" not in done.output

    def test_starting_the_managers_is_enough_and_the_failed_up_goes_on(self, lab, others):
        members_lab.switch_on(lab, *others)
        members_lab.assert_whole(lab)
        lab.up().ok()
        assert ask(lab, "docker node inspect -f {{.Spec.Labels.shelf}} phone-4") == "top\n"
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_recover_asks_first_and_keeps_the_services(self, lab, last, others):
        FAULTS.switch("kill", *others)
        # A leader gives its list until it has missed the others.
        assert wait_for(lambda: not lab.on(last, SERVICES), 60)
        assert "YES=1" in lab.operations("recover", last).output
        lab.operations("recover", last, "--yes").ok()
        assert lab.on(last, SERVICES).split() == ["still_everywhere", "still_keeper", "still_web"]

    def test_one_up_makes_the_others_managers_again(self, lab, others):
        members_lab.switch_on(lab, *others)
        ready = dict.fromkeys(PHONES, "Ready")
        assert wait_for(lambda: members_lab.nodes(lab) == ready, BACK_SECONDS)
        members_lab.restore_file(lab)
        lab.up().ok()
        members_lab.assert_whole(lab)
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
