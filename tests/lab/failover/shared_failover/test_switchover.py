"""Data that a command has put into a volume is on the standby after `failover`, and the data that
a command has replaced can be put back from a different phone."""

import hashlib
import os
import re
from types import SimpleNamespace

import pytest
import yaml

from tests.support.file_trees import awkward, facts
from tests.support.lab.daily_stack import problems
from tests.support.lab.failover_lab import PROTECTED
from tests.support.lab.marker_stack import (
    await_standby,
    containers,
    in_snapshot,
    markers,
    record,
    serving,
    until,
    write,
)
from tests.support.lab.protected_stack import read
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

FILM = os.urandom(5_000_000)
CHECKSUM = hashlib.md5(FILM).hexdigest()
PLAYER = {
    "image": "busybox:1",
    "command": "sleep 1d",
    "init": True,
    "volumes": ["./data:/data", "music:/music:ro"],
}


def kept_as(volume, printed):
    """Returns the name of the copy that a command has offered to put back."""
    offer = re.search(rf"`make restore VOLUMES=({volume}\.\S+) PHONE=[^`]+` puts it back", printed)
    assert offer, printed
    return offer[1]


@pytest.fixture(scope="class")
def films(lab, own_stack, tmp_path_factory):
    """A protected compose folder that brings its data along. The steps note their results here."""
    name, folder = own_stack.name, lab.folder / own_stack.name
    (folder / "data").mkdir(parents=True)
    (folder / "data/film").write_bytes(FILM)
    compose = {"services": {"db": PLAYER}, "volumes": {"music": {}}}
    (folder / "compose.yaml").write_text(yaml.safe_dump(compose))
    change_settings(lab, stacks=lab.value("stacks") | {name: {"compose": str(folder), **PROTECTED}})
    return SimpleNamespace(name=name, music=awkward(tmp_path_factory.mktemp("cp") / "music"))


@pytest.mark.promise("after-failover")
class TestCommandsAroundASwitchover:
    def test_the_standby_gets_what_the_first_up_has_imported(self, lab, films):
        printed = lab.operations("up").ok().output
        assert f"{films.name}: copying ./data" in printed, printed
        films.old = await_standby(lab, films.name)
        # The import follows the first snapshot.
        checksum = f"md5sum {in_snapshot(films.name, 'dir-data')}/film"
        until(lab, lambda: CHECKSUM in read(lab, films.old.standby, checksum), stack=films.name)

    def test_restore_and_cp_write_on_the_primary(self, lab, films, tmp_path):
        file = str(tmp_path / "backup")
        films.saved = write(lab, "saved", films.name)
        lab.operations("backup", "--file", file).ok()
        films.later = write(lab, "later", films.name)
        printed = lab.operations("restore", file, "--volumes", films.name, "--yes").ok().output
        films.replaced = kept_as(f"{films.name}_dir-data", printed)
        copied = lab.operations("cp", str(films.music), f"{films.name}_music:/").ok().output
        assert f"on {films.old.home}" in copied

    def test_the_new_primary_serves_the_restored_data(self, lab, films):
        lab.operations("failover", films.name).ok()
        assert record(lab, films.name).home == films.old.standby
        assert serving(lab, films.name) == [films.old.standby]
        assert markers(lab, films.name) == {films.saved}

    def test_up_does_not_import_the_folder_again(self, lab, films):
        assert "copying ./data" not in lab.operations("up").ok().output
        printed = lab.operations("exec", f"{films.name}_db", "md5sum", "/data/film").ok().output
        assert CHECKSUM in printed

    def test_cp_finds_its_files_on_the_new_primary(self, lab, films, tmp_path):
        volume, back = f"{films.name}_music", tmp_path / "back"
        again = lab.operations("cp", str(films.music), f"{volume}:/").ok().output
        assert f"copied 0 files with 0 bytes to {volume} on {films.old.standby}" in again
        lab.operations("cp", f"{volume}:/", str(back)).ok()
        assert facts(back) == facts(films.music)

    def test_the_restore_can_be_undone_on_the_new_primary(self, lab, films):
        lab.operations("restore", "--volumes", films.replaced, "--yes").ok()
        assert markers(lab, films.name) == {films.saved, films.later}
        assert serving(lab, films.name) == [films.old.standby]

    def test_move_takes_the_newest_data_to_a_third_phone(self, lab, films):
        third = next(phone for phone in lab.phones if phone not in films.old)
        newest, others = write(lab, "newest", films.name), containers(lab, "plain")
        lab.operations("move", f"{films.name}_music", third).ok()
        assert serving(lab, films.name) == [third]
        assert markers(lab, films.name) == {films.saved, films.later, newest}
        assert containers(lab, "plain") == others


def test_status_takes_three_switchovers_for_no_crash_loop(lab):
    for _ in range(3):
        await_standby(lab, "app")
        lab.operations("failover", "app").ok()
    found = problems(lab)
    await_standby(lab, "app")
    assert ("service-restarts", "app_db") not in found
