"""inventory.sh finds each copy of a volume, whatever state a fault has left it in."""

import os

import pytest

from components.remote import shell
from components.storage.failover.program.record import Record
from components.storage.volumes import inventory
from components.storage.volumes.scan_model import Awaited, Kind
from tests.support.fake_phone import FakePhone, calling

VOLUMES, STORE = "var/lib/docker/volumes", "run/cloudlet-failover/s/store"
NOW = 2_000_000_000


@pytest.fixture
def phone(tmp_path):
    phone = FakePhone(tmp_path, "busybox")
    phone.program("docker", "exit 1")
    return phone


def listed(phone, *measured):
    text = phone.text(shell.script(inventory.SCRIPT))
    done = phone.sh(calling(text, f"ensure_mounted() {{ :; }}; main {NOW} {' '.join(measured)}"))
    assert done.returncode == 0, done.stderr
    return inventory.parse("a", done.stdout, {"s_one": ["s_db"]})


def seal(phone, volume):
    (phone.root / VOLUMES / volume).mkdir(parents=True, exist_ok=True)
    (phone.root / VOLUMES / volume / "_data").symlink_to("sealed")


def test_a_phone_lists_all_forms_of_a_volume_without_docker_or_its_program(phone):
    phone.write("var/lib/docker/cloudlet-failover/s.btrfs", "")
    phone.write(f"{STORE}/live/s_one/_data/file", "")
    phone.write(f"{STORE}/live/s_one/cloudlet.generation", "7")
    phone.write(f"{STORE}/pins/latest", "id")
    phone.write(f"{STORE}/snapshots/id/s_one/_data/file", "")
    phone.write(f"{VOLUMES}/s_one.moved-20260101-000000/_data/file", "")
    phone.write(f"{VOLUMES}/other/cloudlet.generation", "3")
    (phone.root / VOLUMES / "other/_data").mkdir()
    seal(phone, "s_one")
    found = {(it.volume, it.kind, it.generation, it.is_empty) for it in listed(phone).copies}
    assert found == {
        ("s_one", Kind.LIVE, 7, False),
        ("s_one", Kind.SNAPSHOT, 0, False),
        ("s_one", Kind.SET_ASIDE, 0, False),
        ("other", Kind.PLAIN, 3, True),
    }


def test_a_snapshot_that_only_seeded_the_phone_names_its_sender(phone):
    phone.write("var/lib/docker/cloudlet-failover/s.btrfs", "")
    phone.write(f"{STORE}/snapshots/id/s_one/_data/file", "")
    phone.write(f"{STORE}/pins/latest", "id")
    assert [it.seeded_by for it in listed(phone).copies] == [""]
    phone.write(f"{STORE}/pins/seeded.phone-2", "id")
    assert [it.seeded_by for it in listed(phone).copies] == ["phone-2"]


def test_files_on_their_way_into_a_store_are_still_the_volume(phone):
    phone.write(f"{VOLUMES}/s_one/cloudlet.plain/file", "")
    seal(phone, "s_one")
    assert [(it.kind, it.is_empty) for it in listed(phone).copies] == [(Kind.PLAIN, False)]


def test_a_volume_that_waits_for_the_files_of_a_restore_is_no_copy(phone):
    phone.write(f"{VOLUMES}/s_one/cloudlet.waits", "")
    (phone.root / VOLUMES / "s_one/_data").mkdir()
    assert listed(phone).copies == []


def test_the_age_is_that_of_the_newest_file_that_is_not_from_the_future(phone):
    times = {"": 100, "old": 200, "new": 300, "future": NOW + 1}
    for name in filter(None, times):
        phone.write(f"{VOLUMES}/s_one/_data/{name}", "x")
    for name, seconds in times.items():
        os.utime(phone.root / VOLUMES / "s_one/_data" / name, (seconds, seconds))
    assert [(it.written, it.size) for it in listed(phone, "other").copies] == [(0, None)]
    for measured in ("s_one", *inventory.ALL):
        (copy,) = listed(phone, measured).copies
        assert (copy.written, copy.size > 0, copy.users) == (300, True, {"s_db"})


def test_a_manager_reports_its_own_record_and_the_newest_of_the_swarm(phone):
    phone.write("var/lib/cloudlet-failover/settings", "PHONE=old\nTICK=10\n")
    phone.write("var/lib/cloudlet-failover/stacks/s/record", "5 old b -\n")
    phone.program("docker", "printf '%s\\n' 'agreed s 7 b - old' 'agreed s 6 old - b'")
    found = listed(phone)
    assert (found.known_as, found.records) == ("old", {"s": Record(5, "old", "b")})
    assert found.agreed == {"s": Record(7, "b", "-", "old")}


def test_a_phone_keeps_the_notes_about_absent_phones_until_they_are_replaced(phone):
    text = phone.text(shell.script("volume_home.sh"))
    notes = {"one": Awaited(generation=7, phones=("b",)), "two": Awaited(generation=1)}
    for lines, read in (("one 7 b\ntwo 1", notes), ("", {})):
        assert phone.sh(calling(text, f"NOTES='{lines}'; main await")).returncode == 0
        assert listed(phone).awaited == read
