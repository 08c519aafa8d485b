"""The registry has lost a digest that an old backup or the lock file has recorded."""

import shutil

import pytest

from tests.support.lab import copies, released, small_swarm, volume_data
from tests.support.lab.lost_images import versions
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow


def test_a_backup_of_the_first_release_runs_the_present_version(small_lab, images):
    if reason := released.missing():
        pytest.skip(reason)
    lab, (phone,) = small_lab, small_lab.phones
    file = str(lab.folder / "backup")
    stacks = copies.write_stack(lab, images.services())
    small_swarm.configure(lab, {phone: "manager"}, stacks=stacks)
    with released.at_work(released.unpack(lab.folder / "code")):
        lab.up().ok()
        lab.operations("backup", "--file", file, "--yes").ok()
    images.renew()
    lab.lab("replace", phone).ok()
    shutil.rmtree(lab.folder / "state" / ".pulumi")
    lab.operations("restore", file, "--yes").ok()
    assert f"uses the tag's current version, {images.lost}@sha256:" in lab.up().ok().output
    assert versions(lab, phone, "notes") == {"pad": "new", "plain": "new", "web": "old"}
    lab.pulumi("preview", "--expect-no-changes").ok()


def test_a_lost_version_in_the_lock_file_fails_before_any_rollout_and_names_the_remedy(
    lab, own_stack, images, tmp_path
):
    services = images.services(deploy=volume_data.pinned(copies.HOLDER))
    own_stack.write(volume_data.stack_text(services))
    change_settings(lab, lock=str(tmp_path / "lock.yml"))
    lab.operations("lock").ok()
    images.renew()
    failed = lab.up()
    assert failed.status != 0
    assert f"lock: the registry no longer has {images.lost}@sha256:" in failed.output
    assert "run `make lock`" in failed.output
    assert own_stack.name not in lab.on(copies.HOLDER, "docker service ls")
    lab.operations("lock").ok()
    lab.up().ok()
    assert set(versions(lab, copies.HOLDER, own_stack.name).values()) == {"new"}
