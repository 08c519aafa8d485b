"""What scheduled backups make of data that its owner has rolled back."""

import time

import pytest

from components.storage.backups import backup_lineage
from tests.support.scripted_lab import IMAGE
from tests.unit.advice.test_backups import back_up

pytestmark = pytest.mark.integration


@pytest.mark.parametrize("way", ["file", "undo"])
def test_rejected_data_does_not_return_if_the_phone_dies_soon_after_a_rollback(lab, way):
    if way == "file":
        rollback = f"make restore FILE='{lab.save()}' VOLUMES=app"
    else:
        lab.releases.publish(IMAGE)
        lab.type("make update APP=app")
        rollback = "make update APP=app UNDO=1"
    lab.add_rows(3)
    phone = back_up(lab)
    lab.type(rollback)
    for _ in range(2):
        time.sleep(1)
        phone.fake.succeeds("programs/copies.sh", "now", "due")
    assert len(phone.backups("app_data").copies) == 2
    lab.off = lab.removed = {"b"}
    lab.type("make up")
    assert lab.serves() == ("a", 5)


def test_an_undo_does_not_hide_that_the_data_is_behind_its_scheduled_backup(lab):
    back_up(lab)
    backup_lineage.begin(lab.hosts["b"], "app_data", 1000, int(time.time()) + 30)
    lab.releases.publish(IMAGE)
    lab.type("make update APP=app")
    lab.type("make update APP=app UNDO=1")
    assert "lacks the data of its scheduled backup" in str(back_up(lab).problems())
