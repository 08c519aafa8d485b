"""Contents are replaced from a different phone, and inside the store of a protected stack."""

import re

import pytest

from tests.lab.support import marker_stack
from tests.lab.support.marker_stack import await_standby, markers, serving, write
from tests.lab.support.volume_data import VOLUMES

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]


@pytest.fixture(scope="module", autouse=True)
def stacks(lab):
    plain = marker_stack.write_stack(lab, "plain", marker_stack.service())
    marker_stack.protect(lab, more={"plain": plain})


def put_back(lab, printed):
    name = re.search(r"`make restore VOLUMES=(\S+) PHONE=\S+` puts it back", printed)[1]
    lab.operations("restore", "--volumes", name, "--yes").ok()


def test_a_restore_reaches_the_standby_and_can_be_taken_back_on_the_new_home(lab, tmp_path):
    file, old = str(tmp_path / "backup"), await_standby(lab)
    saved = write(lab, "saved")
    lab.operations("backup", "--file", file).ok()
    later = write(lab, "later")
    printed = lab.operations("restore", file, "--volumes", "app", "--yes").ok().output
    lab.operations("failover", "app").ok()
    assert (markers(lab), serving(lab)) == ({saved}, [old.standby])
    put_back(lab, printed)
    assert (markers(lab), serving(lab)) == ({saved, later}, [old.standby])


def test_a_move_carries_the_image_record_and_its_old_data_can_be_put_back(lab):
    before = write(lab, "before", "plain")
    (old,) = serving(lab, "plain")
    new = next(phone for phone in lab.phones if phone != old)
    read_record = f"cat {VOLUMES}/plain_data/cloudlet.images"
    record = lab.on(old, read_record)
    printed = lab.operations("move", "plain_data", new).ok().output
    after = write(lab, "after", "plain")
    assert (markers(lab, "plain"), lab.on(new, read_record)) == ({before, after}, record)
    put_back(lab, printed)
    assert (markers(lab, "plain"), serving(lab, "plain")) == ({before}, [new])
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
