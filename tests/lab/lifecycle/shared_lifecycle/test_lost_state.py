"""A new computer takes the lab over and removes it. The lab is then made again.

Each of these commands needs a whole lab, so one scenario interrupts all of them.
"""

import re
import signal

import pytest

from tests.support.lab import admins
from tests.support.lab.admins import (
    KEEPER,
    MARKER,
    OLD_STATE,
    SHOP,
    at_terminal,
    environment,
    interrupt,
    listed,
    local_processes,
    tasks,
)
from tests.support.lab.harness import wait_for

pytestmark = pytest.mark.slow

# Not the shop's image: its tag has moved, so `up` would stop the stack for a backup.
MORE = "  more:\n    image: busybox:1\n    command: sleep 1d\n    stop_grace_period: 1s\n"
EDITED = (
    SHOP.replace('VERSION: "1"', 'VERSION: "2"')
    .replace("deploy: {mode: global}", "deploy: {replicas: 1}")
    .replace("  once:", f"{MORE}  once:")
)


@pytest.mark.promise("second-computer", "down", "interrupted-run")
class TestNewComputer:
    @pytest.fixture(scope="class")
    @classmethod
    def new(cls, lab, tmp_path_factory):
        admins.publish_new_image()
        return admins.new_computer(tmp_path_factory.mktemp("new computer"))

    def test_up_without_a_state_restarts_no_task_and_leaves_an_empty_plan(self, new):
        before = tasks(new)
        output = new.operations("up").ok().output
        assert "taking over the running swarm" in output
        assert "built for" not in output
        assert tasks(new) == before
        new.pulumi("preview", "--expect-no-changes").ok()
        admins.assert_empty_plan(new)

    def test_no_secret_of_a_service_is_plain_in_the_new_state(self, new):
        assert environment(new, "shop_web")["PASSWORD"] not in new.export()

    def test_a_stack_that_was_taken_over_changes_like_any_other(self, new):
        others, secrets = tasks(new, "shop_keeper blog_web"), listed(new, "secret")
        (new.folder / "key").write_text("second")
        admins.write_files(new, shop=EDITED)
        new.up().ok()
        assert environment(new, "shop_web")["VERSION"] == "2"
        assert len(tasks(new, "shop_agent")) == len(tasks(new, "shop_more")) == 1
        now = listed(new, "secret")
        assert len(now - secrets) == len(secrets - now) == 1
        assert tasks(new, "shop_keeper blog_web") == others

    def test_the_old_state_neither_undoes_nor_destroys_that_work(self, lab):
        before = tasks(lab)
        for refused in (lab.up(), lab.destroy()):
            assert refused.status
            assert OLD_STATE in refused.output
            assert "make take-over" in refused.output
        assert environment(lab, "shop_web")["VERSION"] == "2"
        assert tasks(lab) == before

    def test_down_continues_after_a_kill_and_after_ctrl_c(self, new):
        interrupt(new, "down", "--yes", at="SwarmEnd swarm-end deleting", later=0.3)
        output = interrupt(new, "down", "--yes", at="swarm-end deleting", by=signal.SIGINT)
        assert re.search(r"The last run was interrupted in .*swarm-end.*: doing this again", output)
        assert "`down` has not finished" in output
        output += at_terminal(new, "down", "--yes", answer="no").ok().output
        for unwanted in ("pending operations", "AWS", "Type yes"):
            assert unwanted not in output

    def test_down_has_left_the_phones_as_they_were_found_and_kept_the_data(self, lab):
        assert not lab.on("phone-1", "ls /run/cloudlet-lock* 2>/dev/null || true")
        for phone in lab.phones:
            assert admins.examine(lab, phone) == admins.recorded_blank(lab, phone), phone
        assert lab.on(KEEPER, f"cat {MARKER}") == "precious\n"

    def test_an_up_that_is_killed_again_and_again_makes_one_swarm_with_the_data(self, lab, new):
        admins.copy_state(new, lab)
        lab.kill_up_when("SwarmInit swarm-init creating", later=0.3)
        lab.kill_up_when("Membership swarm-phone-2 creating", later=0.3)
        lab.kill_up_when("docker:index:Service shop-")
        lab.operations("up").ok()
        admins.assert_matches_its_file(lab)

    def test_no_plugin_of_a_killed_up_still_runs(self, lab):
        assert wait_for(lambda: not local_processes(lab), 10), local_processes(lab)
