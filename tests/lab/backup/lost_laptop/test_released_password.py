"""The scheduled backups of release 0.11 get their own keys, and keep their rows, in order."""

import pytest

from tests.support.backup_phone import key_of
from tests.support.lab import copies, released, small_swarm
from tests.support.lab.copies import PASSWORD, VOLUME
from tests.support.lab.shared_lab import change_settings

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

MANAGER, WORKER = "phone-1", "phone-2"
ROWS = f"{copies.BESIDE}/_data/rows"


def running_on(lab, phone):
    constraint = f"node.labels.cloudlet.phone == {phone}"
    deploy = {"placement": {"constraints": [constraint]}, "update_config": {"monitor": "1s"}}
    return copies.write_stack(lab, {"pad": copies.SERVICE | {"deploy": deploy}})


def up(lab):
    return lab.pulumi("up", "--yes").ok().output


def rows_on(lab, phone):
    return len(lab.on(phone, f"cat {ROWS}").split())


def back_up(lab, rows):
    lab.on(WORKER, f"seq {rows} >{ROWS}")
    copies.copy(lab, [(WORKER, VOLUME)])


@pytest.fixture(scope="module")
def old(lab, tmp_path_factory):
    if reason := released.missing():
        pytest.skip(reason)
    roles = {MANAGER: "manager", WORKER: "worker"}
    small_swarm.configure(lab, roles, stacks=running_on(lab, WORKER), backup=None)
    lab.pulumi("config", "set", "--secret", "cloudlet:backupPassword", PASSWORD).ok()
    with released.at_work(released.unpack(tmp_path_factory.mktemp("code"), released.TWELFTH)):
        lab.up().ok()
    back_up(lab, 30)
    return lab


def test_one_up_takes_the_password_from_the_phones(old):
    assert copies.knowing(old, VOLUME) == [MANAGER, WORKER]
    assert copies.opens(old, MANAGER, VOLUME, PASSWORD)
    assert "stays on the phones" not in up(old)
    assert copies.knowing(old, VOLUME) == [WORKER]
    assert copies.opens(old, MANAGER, VOLUME, key_of(VOLUME, PASSWORD))
    old.pulumi("preview", "--refresh", "--expect-no-changes").ok()


def test_after_down_the_labs_file_restores_the_releases_backup_on_a_new_phone(old):
    old.destroy().ok()
    assert copies.knowing(old, VOLUME) == []
    old.lab("replace", WORKER).ok()
    assert f"{WORKER} now has its newest backup" in up(old)
    assert rows_on(old, WORKER) == 30
    assert PASSWORD not in old.export() + old.output


def test_the_new_phone_adds_to_the_same_backups(old):
    back_up(old, 40)
    assert copies.knowing(old, VOLUME) == [WORKER]
    assert len(copies.listed(old)) > 1


def test_the_phone_that_stores_a_dead_phones_backups_restores_them(old):
    old.lab("kill", WORKER).ok()
    phones = {MANAGER: old.value("phones")[MANAGER]}
    change_settings(old, phones=phones, stacks=running_on(old, MANAGER))
    assert f"{MANAGER} now has its newest backup" in up(old)
    assert rows_on(old, MANAGER) == 40
