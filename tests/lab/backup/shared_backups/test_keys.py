"""A phone has only the keys of its own volumes' backups."""

import pytest

from tests.support.backup_phone import key_of
from tests.support.lab import copies, volume_data
from tests.support.lab.copies import HOLDER, KEEPER, PASSWORD
from tests.support.lab.orders import DATABASE, STORAGE

pytestmark = pytest.mark.slow


def test_a_phone_cannot_open_what_it_stores_but_the_owner_can(lab):
    assert copies.knowing(lab, DATABASE) == [STORAGE]
    assert copies.knowing(lab, copies.VOLUME) == [HOLDER]
    common = lab.on(KEEPER, f"cat {copies.COPIES_DIR}/keys/_common").strip()
    assert not copies.opens(lab, KEEPER, DATABASE, common)
    assert copies.opens(lab, KEEPER, DATABASE, key_of(DATABASE, PASSWORD))


def test_the_key_follows_a_move_and_the_backups_go_on(lab, own_stack, tmp_path):
    service = copies.SERVICE | {"deploy": {"update_config": {"monitor": "1s"}}}
    own_stack.write(volume_data.stack_text({"pad": service}))
    lab.up().ok()
    volume = f"{own_stack.name}_data"
    (first,) = copies.knowing(lab, volume)
    second = STORAGE if first == KEEPER else KEEPER

    def back_up_on(phone):
        lab.on(phone, f"echo {phone} >>/var/lib/docker/volumes/{volume}/_data/homes")
        copies.copy(lab, [(phone, volume)])

    back_up_on(first)
    lab.operations("move", volume, second).ok()
    assert copies.knowing(lab, volume) == [second]
    back_up_on(second)
    lab.operations("cp", f"{volume}:/homes", str(tmp_path), "--at", "0m").ok()
    assert (tmp_path / "homes").read_text().split() == [first, second]
