"""A lab with a protected stack is taken down, and its backup is restored onto blank phones."""

from types import SimpleNamespace

import pytest

from tests.support.lab import failover_lab
from tests.support.lab.failover_lab import MANAGERS, ON_MANAGERS
from tests.support.lab.marker_stack import (
    PROGRAM,
    WORKER,
    await_standby,
    markers,
    record,
    snapshot,
    until,
    write,
)
from tests.support.lab.protected_stack import read

pytestmark = pytest.mark.slow


@pytest.fixture(scope="class")
def backup(lab, own_stack, tmp_path_factory):
    """In this backup, `app` may not run on the worker. It has dropped one volume before.
    `state` is Pulumi's state at that time."""
    if await_standby(lab).home == WORKER:
        lab.operations("failover", "app").ok()
    failover_lab.drop_volumes(lab, [own_stack.name], ON_MANAGERS)
    until(lab, lambda: record(lab).standby in MANAGERS)
    saved = {stack: write(lab, "saved", stack) for stack in ("app", "plain")}
    file = str(tmp_path_factory.mktemp("backup") / "backup")
    lab.operations("backup", "--file", file, "--yes").ok()
    state = tmp_path_factory.mktemp("state") / "state.json"
    lab.pulumi("stack", "export", "--file", str(state)).ok()
    return SimpleNamespace(
        file=file, state=str(state), saved=saved, dropped=f"app_{own_stack.name}"
    )


class TestALabMovesToBlankPhones:
    def test_a_volume_that_docker_has_removed_does_not_block_down(self, lab, backup):
        home = record(lab).home
        failover_lab.remove_with_docker(lab, home, backup.dropped)
        lab.destroy().ok()
        failover_lab.assert_unprotected(lab, home, backup.saved["app"])

    def test_the_backup_comes_back_and_is_protected_again(self, lab, backup):
        lab.lab_up("--blank")
        # An owner who has lost all phones has not run `down`, so the state still has the stacks.
        lab.pulumi("stack", "import", "--file", backup.state).ok()
        printed = lab.operations("restore", backup.file, "--yes").ok().output
        assert "Pulumi's state, replacing the present one" in printed
        lab.up().ok()
        for stack, marker in backup.saved.items():
            assert marker in markers(lab, stack)
        assert backup.saved["app"] in snapshot(lab, await_standby(lab).standby)

    def test_a_phone_gets_python_only_when_it_may_run_a_protected_stack(self, lab):
        assert not read(lab, WORKER, "ls -d /usr/bin/python3 /var/lib/cloudlet-failover; :")
        failover_lab.configure(lab)
        lab.up().ok()
        assert read(lab, WORKER, f"ls /usr/bin/python3 {PROGRAM}")
