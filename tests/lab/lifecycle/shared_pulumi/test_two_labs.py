"""A copy of the lab's file under a different name, with the same addresses."""

import json
import shutil

import pytest

from components.state import state_edits
from tests.support.lab import admins, own_name, pulumi_lab
from tests.support.lab.admins import at_terminal, tasks
from tests.support.lab.harness import Lab
from tests.support.lab.pulumi_lab import STACK, WORKER

pytestmark = pytest.mark.slow


def copy_of(lab, name, folder):
    made = Lab(folder, len(lab.phones))
    own_name.give(made, name)
    shutil.copy(lab.config, made.config)
    return made


def owners(lab):
    return {lab.on(phone, "cat /var/lib/cloudlet/owner").split()[0] for phone in lab.phones}


def assert_refused(run, owner):
    assert run.status, run.output
    assert f"belongs to the lab {owner}," in run.output
    assert "make take-over" in run.output
    assert "Traceback" not in run.output


@pytest.mark.promise("one-owner")
class TestCopiedLab:
    @pytest.fixture(scope="class")
    @classmethod
    def staging(cls, lab, tmp_path_factory):
        return copy_of(lab, "staging", tmp_path_factory.mktemp("staging"))

    @pytest.fixture(autouse=True)
    def keeps_tasks_and_rows(self, lab):
        before = tasks(lab)
        yield
        assert tasks(lab) == before
        pulumi_lab.assert_has_rows(lab)

    def test_the_copy_neither_changes_nor_destroys_the_lab(self, staging):
        assert_refused(staging.up(), STACK)
        assert_refused(staging.operations("restart", "app_web"), STACK)
        staging.destroy().ok()

    def test_one_worker_of_the_lab_is_refused_too(self, lab, tmp_path):
        other = copy_of(lab, "other", tmp_path)
        phones = {"mine": lab.value("phones")[WORKER] | {"role": "manager"}}
        other.configure(phones=phones, stacks={})
        # Even if only root can read the record.
        lab.on(WORKER, "chmod 700 /var/lib/cloudlet")
        refused = other.operations("up")
        lab.on(WORKER, "chmod 755 /var/lib/cloudlet")
        assert_refused(refused, STACK)

    def test_a_renamed_lab_keeps_its_phones(self, lab):
        lab.pulumi("stack", "rename", "school").ok()
        lab.stack = "school"
        try:
            lab.operations("status", "--check").ok()
            output = lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok().output
            assert "belongs to" not in output
            assert owners(lab) == {"cloudlet/school"}
        finally:
            lab.pulumi("stack", "rename", STACK).ok()
            lab.stack = STACK

    def test_take_over_names_the_owner_and_asks(self, lab, staging):
        declined = at_terminal(staging, "take-over", answer="no")
        assert f"{WORKER} belongs to the lab school" in declined.output
        assert owners(lab) == {"cloudlet/school"}
        assert "taking over" in staging.operations("take-over", "--yes").ok().output
        assert owners(lab) == {"cloudlet/staging"}

    def test_the_former_owner_then_removes_nothing(self, lab, staging, tmp_path):
        # With a copy of the state, from which the refused destroy drops resources.
        former = copy_of(lab, STACK, tmp_path)
        admins.copy_state(lab, former)
        for run in (former.up(), former.operations("down"), former.destroy()):
            assert_refused(run, "staging")
        admins.assert_empty_plan(staging)

    def test_a_restored_state_takes_the_phones_back_with_plain_pulumi(self, lab, tmp_path):
        file = tmp_path / "state.json"
        file.write_text(json.dumps(state_edits.as_restored(json.loads(lab.export()))))
        lab.pulumi("stack", "import", "--file", str(file)).ok()
        lab.environment["CLOUDLET_TAKE_OVER"] = "1"
        lab.pulumi("up", "--yes", "--skip-preview", "--refresh").ok()
        assert owners(lab) == {f"cloudlet/{STACK}"}
