"""Phones become members, leave by hand, die and are removed; the lab goes on."""

import re
import time

import pytest

from tests.support.lab import members_lab
from tests.support.lab.harness import NAME, PHONES, LabNames, wait_for
from tests.support.lab.members_lab import configure, nodes
from tests.support.lab.phones import docker_inventory
from tests.support.lab.small_swarm import (
    KEEPER,
    MISSED_SECONDS,
    REPLICAS,
    USUAL,
    all_run,
    ask,
    members,
    node_id,
    running,
    settle,
)

DEAD = ("phone-1", "phone-4")
SURVIVORS = ("phone-2", "phone-3")
TOKENS = {"worker": "workerJoinToken", "manager": "managerJoinToken"}


@pytest.mark.promise("membership")
class TestTheFirstUp:
    def test_adopt_has_written_the_phone_into_the_labs_file_and_kept_its_comments(self, lab):
        adopted = lab.value("phones")["phone-4"]
        assert adopted["address"] == LabNames(name=NAME).phone(4).address
        assert adopted["hostKey"].startswith("ssh-ed25519 ")
        assert lab.config.read_text().startswith(members_lab.COMMENT)

    def test_the_adopted_phone_is_a_member(self, lab):
        assert members(lab)["phone-4"].startswith("worker active ready")

    def test_all_managers_join_together_and_then_the_worker(self, lab):
        output = (lab.folder / members_lab.FIRST_UP).read_text()
        step = re.compile(r"Membership swarm-(phone-\d) (creating|created)\b")
        steps = list(dict.fromkeys(step.findall(output)))
        assert sorted(steps[:3]) == [(phone, "creating") for phone in PHONES[:3]]
        assert sorted(steps[3:6]) == [(phone, "created") for phone in PHONES[:3]]
        assert steps[6:] == [("phone-4", "creating"), ("phone-4", "created")]


@pytest.mark.slow
@pytest.mark.promise("membership")
def test_a_manager_that_left_by_hand_and_a_worker_removed_by_hand_are_members_again(lab):
    lab.on("phone-1", f"docker node rm --force {node_id(lab, 'phone-4')}")
    # It may be the leader, without which nothing can be removed for a moment.
    lab.on("phone-3", "docker swarm leave --force")
    shown = settle(lab)
    assert "phone-3: the managers list it as node" in shown
    assert "phone-4: the managers no longer list it" in shown
    members_lab.assert_whole(lab)


def status_rows(output):
    lines = (line.partition(" ") for line in output.splitlines())
    return {name: rest.strip() for name, _, rest in lines if name in PHONES and rest[0] == " "}


def join_tokens(lab):
    """Returns the tokens of the outputs, which must be those that the swarm accepts."""
    outputs = lab.outputs(secrets=True)
    for role, name in TOKENS.items():
        assert ask(lab, f"docker swarm join-token --quiet {role}").strip() == outputs[name]
    return {outputs[name] for name in TOKENS.values()}


def move_web_off(lab, phones):
    def set_availability(value):
        for phone in phones:
            ask(lab, f"docker node update --availability {value} {phone}")

    def scale(count):
        ask(lab, f"docker service scale --detach still_web={count}")
        assert wait_for(lambda: len(running(lab).get("still_web", ())) == count, MISSED_SECONDS)

    set_availability("pause")
    scale(0)
    scale(REPLICAS)
    set_availability("active")
    assert not set(running(lab)["still_web"]) & set(phones)


@pytest.mark.slow
@pytest.mark.promise("any-manager")
@pytest.mark.promise("removal")
@pytest.mark.promise("join-tokens")
class TestTheFirstManagerAndTheWorkerDie:
    @pytest.fixture(scope="class")
    @classmethod
    def old_tokens(cls, lab):
        return join_tokens(lab)

    def test_the_join_tokens_are_secret_outputs(self, lab, old_tokens):
        outputs = lab.outputs()
        assert [outputs[name] for name in TOKENS.values()] == ["[secret]"] * 2
        state = lab.export()
        assert not [token for token in old_tokens if token in state]

    def test_status_shows_each_phone_while_all_are_on(self, lab):
        rows = status_rows(lab.operations("status").ok().output)
        assert rows.keys() == set(PHONES)
        for phone, role in USUAL.items():
            assert re.match(f"{role} +ready.* 87 % +29.6 °C", rows[phone])

    def test_their_tasks_start_on_other_phones(self, lab):
        move_web_off(lab, SURVIVORS)
        members_lab.cut_power(lab, *DEAD)
        assert wait_for(lambda: all_run(lab), MISSED_SECONDS)

    def test_status_names_both(self, lab):
        output = lab.operations("status").ok().output
        for phone in DEAD:
            assert re.match(f"{USUAL[phone]} +no answer", status_rows(output)[phone])
            assert f"{phone} does not answer at" in output

    def test_up_changes_the_lab_through_another_manager(self, lab):
        configure(lab, labels={"phone-3": {"shelf": "top"}})
        settle(lab, off=DEAD)
        assert ask(lab, "docker node inspect -f {{.Spec.Labels.shelf}} phone-3") == "top\n"

    def test_a_removal_that_would_break_the_quorum_is_refused(self, lab):
        configure(lab, {name: role for name, role in USUAL.items() if name != "phone-3"})
        refused = lab.pulumi("preview")
        assert refused.status != 0
        assert "without phone-3: 2 of 2 managers must answer, and 1 does" in refused.output
        assert "Traceback" not in refused.output

    @pytest.fixture(scope="class")
    @classmethod
    def removal(cls, lab):
        """One `up` removes the dead phones and a running manager, and rotates the tokens."""
        configure(lab, {KEEPER: "manager"}, tokenEpoch=1)
        return lab.up().ok().output

    def test_the_dead_phones_are_removed_from_the_managers_side(self, lab, removal):
        for phone in DEAD:
            assert f"{phone} still has its place in the swarm" in removal
        assert nodes(lab, "ManagerStatus") == {KEEPER: "Leader"}
        assert all_run(lab)
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_the_running_phone_is_drained_and_leaves(self, lab, removal):
        assert re.search(r"phone-3: \d tasks? left", removal), removal
        left = docker_inventory(lab, "phone-3")
        assert (left["swarm"], left["containers"]) == ("inactive\n", "")

    def test_a_new_token_epoch_rotates_both_tokens(self, lab, old_tokens, removal):
        assert not join_tokens(lab) & old_tokens

    def test_all_three_join_again_with_new_tokens(self, lab):
        members_lab.switch_on(lab, *DEAD)
        lab.lab("clock", "phone-3", "-7200").ok()
        members_lab.restore_file(lab)
        settle(lab)
        members_lab.assert_whole(lab)

    def test_a_clock_that_was_two_hours_wrong_has_been_set(self, lab):
        assert int(lab.on("phone-3", "date +%s")) == pytest.approx(time.time(), abs=5)
