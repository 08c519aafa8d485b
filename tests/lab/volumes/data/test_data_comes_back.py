"""A volume comes back from a scheduled copy, and from a backup."""

import pytest

from tests.lab.support.copies import (
    BESIDE,
    COPIES_DIR,
    HOLDER,
    KEEPER,
    KEPT,
    VOLUME,
    deploy,
    listed,
    note,
    restore,
    write,
)
from tests.lab.support.harness import wait_for

pytestmark = pytest.mark.phones(3)

MOVED = f"{VOLUME}.moved-20261201"


@pytest.fixture(scope="module")
def notes(lab):
    deploy(lab, every="6h")
    lab.on(HOLDER, f"docker volume create {MOVED}")
    return lab


def test_a_phone_copies_its_volume_by_itself_and_the_copy_comes_back(notes):
    write(notes, "copied")
    # The phone would look for due copies only after five minutes.
    notes.on(HOLDER, f"rm -f {COPIES_DIR}/status/* && systemctl restart cloudlet-copies")
    assert wait_for(lambda: notes.on(HOLDER, f"ls {COPIES_DIR}/status").split() == [VOLUME], 120)
    assert notes.on(KEEPER, f"ls {KEPT}").split() == [VOLUME]
    write(notes, "later")
    restore(notes, "--at", listed(notes)[0][0]).ok()
    assert note(notes) == "copied 70:71"
    assert (
        notes.on(HOLDER, f"ls -A {BESIDE}/_data; cat {BESIDE}.moved-*/_data/note") == "note\nlater"
    )


def test_a_volume_comes_back_from_a_backup(notes, tmp_path):
    file = str(tmp_path / "backup")
    write(notes, "saved")
    printed = notes.operations("backup", "--file", file, "--yes").ok().output
    assert f"saved {VOLUME} of {HOLDER}" in printed
    assert f"saved {MOVED}" not in printed
    write(notes, "later")
    restore(notes, file).ok()
    assert note(notes) == "saved 70:71"
