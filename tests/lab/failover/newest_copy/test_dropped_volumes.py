"""A volume that has left a protected stack can be deleted, and then is in nobody's way."""

import pytest

from tests.lab.support import marker_stack, protected_stack
from tests.lab.support.marker_stack import VOLUME, markers, refused, serving
from tests.lab.support.protected_stack import VOLUMES, read

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

STORES = "/var/lib/docker/cloudlet-failover"


def configure(lab, *volumes, **settings):
    plain = {"plain": marker_stack.write_stack(lab, "plain", marker_stack.service())}
    marker_stack.configure(lab, marker_stack.service(volumes=("data", *volumes)), plain, **settings)


def drop(lab, name):
    """The protected stack has had this volume, with a file. Returns the home."""
    configure(lab, name)
    lab.up().ok()
    marker_stack.in_service(lab, f"echo dropped >/{name}/file")
    configure(lab)
    lab.up().ok()
    return marker_stack.await_standby(lab).home


def remove_with_docker(lab, home, volume):
    """Docker deletes the files, and may then fail at the folder, which is a mount point."""
    lab.on(home, f"docker ps -aq -f volume={volume} | xargs -r docker rm")
    lab.on(home, f"docker volume rm {volume} || true")
    assert not read(lab, home, f"cat {VOLUMES}/{volume}/_data/file")


def assert_plain(lab, home, marker):
    assert read(lab, home, f"cat {VOLUMES}/{VOLUME}/_data/{marker}") == "precious\n"
    assert [it for it in lab.phones if read(lab, it, f"ls {STORES}/app.btrfs")] == []


@pytest.fixture(scope="module")
def home(lab):
    """It has the volume app_old, which the compose file has no more."""
    return drop(lab, "old")


@pytest.mark.usefixtures("home")
@pytest.mark.parametrize("stack", ["app", "plain"])
def test_delete_volume_refuses_a_volume_that_a_stack_uses(lab, stack):
    marker = marker_stack.write(lab, "used", stack)
    assert f"{stack}_data" in refused(lab.operations("delete-volume", f"{stack}_data", "--yes"))
    assert marker in markers(lab, stack)


def test_delete_volume_deletes_a_dropped_volume_after_it_has_shown_it(lab, home):
    marker, file = marker_stack.write(lab, "kept"), f"cat {VOLUMES}/app_old/_data/file"
    question = refused(lab.operations("delete-volume", "app_old"))
    assert "app_old" in question
    assert home in question
    assert read(lab, home, file)
    lab.operations("delete-volume", "app_old", "--yes").ok()
    assert not read(lab, home, file)
    assert "app_old" not in lab.on(home, "docker volume ls -q").split()
    assert marker in markers(lab)


@pytest.mark.usefixtures("home")
def test_delete_volume_deletes_what_a_move_has_set_aside(lab):
    marker = marker_stack.write(lab, "moved", "plain")
    (old,) = serving(lab, "plain")
    lab.operations("move", "plain_data", next(it for it in lab.phones if it != old)).ok()
    (aside,) = [it for it in protected_stack.set_aside(lab, old) if it.startswith("plain_data")]
    assert aside in lab.operations("delete-volume", aside, old, "--yes").ok().output
    assert aside not in protected_stack.set_aside(lab, old)
    assert marker in markers(lab, "plain")


def test_a_volume_that_docker_has_removed_does_not_block_switching_failover_off(lab):
    home, marker = drop(lab, "first"), marker_stack.write(lab, "kept")
    remove_with_docker(lab, home, "app_first")
    configure(lab, failover=False)
    lab.up().ok()
    assert_plain(lab, home, marker)
    assert marker in markers(lab)


def test_a_volume_that_docker_has_removed_does_not_block_down(lab):
    home, marker = drop(lab, "second"), marker_stack.write(lab, "kept")
    remove_with_docker(lab, home, "app_second")
    lab.destroy().ok()
    assert_plain(lab, home, marker)
