"""Two runs at once, outdated states, and the questions before a command removes something."""

import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.support.lab import admins, small_swarm
from tests.support.lab.admins import (
    KEEPER,
    OLD_STATE,
    SHOP,
    at_terminal,
    environment,
    listed,
    tasks,
)
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import wait_for
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

LOCKED = (
    rf"another command is changing the lab {admins.STACK} \(process \d+ of \S+@\S+, "
    r"since [\d:T-]+(?:Z|[+-]\d\d:\d\d)\)\. Wait until that command ends, then run yours again\n"
)
# It never becomes healthy, so `up` waits.
STUCK = """
services:
  web:
    image: shop/plain:1
    healthcheck: {test: [CMD, /idle, unwell], start_period: 10m}
"""


def without(mapping, key):
    return {name: value for name, value in mapping.items() if name != key}


class TestTwoRunsAtOnce:
    @pytest.fixture(scope="class")
    @classmethod
    def copy(cls, lab, tmp_path_factory):
        made = admins.new_computer(tmp_path_factory.mktemp("copy"))
        admins.copy_state(lab, made)
        return made

    def test_of_two_ups_at_the_same_instant_one_learns_who_runs_the_other(self, lab, copy):
        with ThreadPoolExecutor(2) as pool:
            runs = list(pool.map(lambda _: lab.up(), range(2)))
        (refused,) = (run for run in runs if run.status)
        assert re.search(LOCKED, refused.output), refused.output
        assert "currently locked" not in refused.output

    def test_a_copy_of_the_state_still_works_after_an_up_without_changes(self, copy):
        copy.up().ok()

    def test_other_runs_must_wait_and_a_killed_run_blocks_nobody(self, lab, own_stack, tmp_path):
        other = admins.new_computer(tmp_path)
        stacks, services = lab.value("stacks"), listed(lab, "service")
        own_stack.write(STUCK)
        with lab.running_up(f"{own_stack.name}-web-rollout") as process:
            same_state, other_state = lab.up(), other.up()
            os.killpg(process.pid, signal.SIGKILL)
        assert same_state.status
        assert re.search(LOCKED, same_state.output), same_state.output
        assert "Traceback" not in same_state.output
        assert other_state.status
        assert "is changing this lab right now" in other_state.output
        change_settings(lab, stacks=stacks)
        lab.up().ok()
        assert listed(lab, "service") == services

    def test_the_copy_is_refused_after_a_change_and_keeps_its_host_keys(self, lab, copy):
        admins.write_files(copy, shop=SHOP.replace('VERSION: "1"', 'VERSION: "2"'))
        refused = copy.up()
        assert refused.status
        assert OLD_STATE in refused.output
        assert environment(lab, "shop_web")["VERSION"] == "1"
        assert copy.outputs()["phones"].keys() == {*lab.phones}


class TestTakeOver:
    def test_a_phone_that_is_off_is_named_and_its_volume_does_not_start_empty(self, lab, tmp_path):
        other = admins.new_computer(tmp_path)
        others = without(lab.value("phones"), KEEPER)
        others["phone-1"]["labels"] = {"storage": "true"}
        lab.lab("stop", KEEPER).ok()
        try:
            with_phone = other.up()
            assert wait_for(lambda: small_swarm.has_leader(lab), small_swarm.MISSED_SECONDS)
            admins.write_files(other, phones=others)
            without_phone = other.up()
        finally:
            lab.lab("start", KEEPER).ok()
        assert with_phone.status
        assert f"{KEEPER} does not answer" in with_phone.output
        assert "take this phone out of the lab's file" in with_phone.output
        assert without_phone.status
        assert f"shop_data may be on {KEEPER}" in without_phone.output

    def test_the_first_state_is_then_refused_and_take_over_asks(self, lab):
        for command in ("up", "down"):
            refused = lab.operations(command)
            assert refused.status
            assert OLD_STATE in refused.output
        # The other admin's run has not succeeded, which this computer learns, too.
        assert wait_for(lambda: [*problems(lab)] == [("deployment-refused", "")], 120)
        assert "nothing was done" in at_terminal(lab, "take-over", answer="no").output

    def test_it_replaces_the_outdated_state_and_restarts_no_task(self, lab):
        before = tasks(lab)
        admins.remove_old_state(lab.operations("take-over", "--yes").ok().output)
        assert tasks(lab) == before
        lab.pulumi("preview", "--expect-no-changes").ok()

    def test_the_next_up_continues_a_killed_take_over_and_restarts_no_task(self, lab):
        before = tasks(lab)
        output = admins.interrupt(lab, "take-over", "--yes", at="shop_default-network")
        admins.remove_old_state(output)
        assert "Type yes" not in at_terminal(lab, "up", answer="no").ok().output
        assert tasks(lab) == before
        lab.pulumi("preview", "--expect-no-changes").ok()
        admins.assert_empty_plan(lab)

    def test_down_asks_first(self, lab):
        refused = at_terminal(lab, "down", answer="no")
        assert refused.status
        assert "- the phones phone-1, phone-2, phone-3\n" in refused.output
        assert small_swarm.members(lab).keys() == {*lab.phones}

    def test_up_asks_before_it_removes_a_stack_or_a_phone(self, lab):
        phones, stacks, before = lab.value("phones"), lab.value("stacks"), tasks(lab)
        change_settings(lab, phones=without(phones, "phone-2"), stacks=without(stacks, "blog"))
        refused = at_terminal(lab, "up", answer="no")
        change_settings(lab, phones=phones, stacks=stacks)
        assert refused.status
        assert "- the stack blog: blog_web\n- the phone phone-2\n" in refused.output
        assert tasks(lab) == before

    def test_a_stack_that_was_taken_over_is_removed_except_a_network_in_use(self, lab):
        blog = tasks(lab, "blog_web")
        change_settings(lab, stacks=without(lab.value("stacks"), "shop"))
        assert "- the stack shop" in at_terminal(lab, "up", answer="yes").ok().output
        assert listed(lab, "service") == {"blog_web"}
        assert {"proxy", "shop_default"} & listed(lab, "network") == {"proxy"}
        assert listed(lab, "secret") == listed(lab, "config") == set()
        assert tasks(lab, "blog_web") == blog
