"""A volume that has left a protected stack can be deleted, and then is in nobody's way."""

import re
from types import SimpleNamespace

import pytest

from tests.support.lab import failover_lab
from tests.support.lab.failover_lab import set_protected
from tests.support.lab.marker_stack import await_standby, markers, refused, service, write
from tests.support.lab.protected_stack import VOLUMES, read

pytestmark = pytest.mark.slow


@pytest.fixture(scope="class")
def dropped(lab, own_stack):
    """The primary of `app` has two volumes that the compose file no longer has."""
    keys = [f"{own_stack.name}{it}" for it in "ab"]
    failover_lab.drop_volumes(lab, keys)
    volumes, home = [f"app_{key}" for key in keys], await_standby(lab).home
    return SimpleNamespace(volumes=volumes, home=home, marker=write(lab, "kept"))


class TestVolumesLeaveTheStackAndFailoverIsSwitchedOffAndOn:
    def test_delete_volume_deletes_a_dropped_volume_after_it_has_shown_it(self, lab, dropped):
        volume, home = dropped.volumes[0], dropped.home
        file = f"cat {VOLUMES}/{volume}/_data/file"
        question = refused(lab.operations("delete-volume", volume))
        assert volume in question
        assert home in question
        assert read(lab, home, file)
        lab.operations("delete-volume", volume, "--yes").ok()
        assert not read(lab, home, file)
        assert volume not in lab.on(home, "docker volume ls -q").split()
        assert dropped.marker in markers(lab)

    def test_a_volume_that_docker_has_removed_does_not_block_switching_off(self, lab, dropped):
        failover_lab.remove_with_docker(lab, dropped.home, dropped.volumes[1])
        set_protected(lab, "app", service(), failover=False)
        lab.up().ok()
        failover_lab.assert_unprotected(lab, dropped.home, dropped.marker)
        assert dropped.marker in markers(lab)

    def test_up_does_not_switch_failover_on_without_a_fence(self, lab, dropped):
        set_protected(lab, "app", service())
        with failover_lab.without_fence(lab, *lab.phones):
            printed = refused(lab.up())
        assert re.search(r"fence|meta time", printed), printed
        lab.up().ok()
        assert dropped.marker in markers(lab)
        await_standby(lab)
