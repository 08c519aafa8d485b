"""A protected lab of the fourth release, and its backup, under today's code."""

import shutil

import pytest

from tests.lab.support import marker_stack, released
from tests.lab.support.harness import ROOT
from tests.lab.support.marker_stack import await_standby, containers, markers, record

pytestmark = [pytest.mark.slow, pytest.mark.phones(3)]

FOURTH = "773a54a28e34db8055f099ce6942f90c135b6e80"


@pytest.fixture(scope="module")
def saved(lab, tmp_path_factory):
    """A marker that the release's lab has, and its backup, too."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("fourth") / "code", FOURTH)
    marker_stack.configure(lab)
    with marker_stack.editing(lab, "ssh") as ssh:
        # Outside of both checkouts, so that both write the same path, as after `git pull`.
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    with released.at_work(code):
        lab.up().ok()
        await_standby(lab)
        marker = marker_stack.write_to_both(lab, "saved")
        lab.operations("backup", "--file", str(lab.folder / "backup"), "--yes").ok()
    # That backup has stopped Docker on a manager.
    marker_stack.until(lab, lambda: marker_stack.is_whole(lab))
    return marker


def test_an_upgrade_keeps_data_standby_and_tasks_while_a_phone_is_off(lab, saved):
    old, tasks = await_standby(lab), containers(lab)
    off = next(it for it in reversed(lab.phones) if it not in (old.home, old.standby))
    with marker_stack.switched_off(lab, off):
        marker_stack.await_manager(lab)
        lab.up().ok()
        assert (record(lab)[1:3], containers(lab)) == (old[1:3], tasks)
        since = marker_stack.write_to_both(lab, "since")
    lab.up().ok()
    lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()
    assert (await_standby(lab)[1:3], containers(lab)) == (old[1:3], tasks)
    assert markers(lab) == {saved, since}
    assert marker_stack.problems(lab) == ""


def test_its_backup_comes_back_on_blank_phones_and_is_protected_again(lab, saved):
    for phone in lab.phones:
        lab.lab("replace", phone).ok()
    shutil.rmtree(lab.folder / "state" / ".pulumi")
    lab.operations("restore", str(lab.folder / "backup"), "--yes").ok()
    lab.up().ok()
    assert markers(lab) == {saved}
    assert marker_stack.snapshot(lab, await_standby(lab).standby) == {saved}
