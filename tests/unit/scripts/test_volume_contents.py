"""A phone tells a service's own files from a mirror's, and knows a database by its files."""

import hashlib
import os

import pytest

from components.storage.files.databases import NAMES
from tests.support.fake_phone import SHELLS, FakePhone

VOLUMES = "var/lib/docker/volumes"
SQLITE = "SQLite format 3\0".ljust(4096)


@pytest.fixture(params=SHELLS)
def phone(request, tmp_path):
    made = FakePhone(tmp_path, request.param)
    (made.root / VOLUMES / "data/_data/empty/folder").mkdir(parents=True)
    return made


def write(phone, path, text="x"):
    phone.write(f"{VOLUMES}/data/_data/{path}", text)


def ask(phone, task, subpath="", source="data"):
    settings = {"SOURCE": source, "SUBPATH": subpath, "NAMES": NAMES}
    done = phone.run("volume_contents.sh", task, settings=settings)
    return done.stdout.splitlines() if done.returncode == 0 else done.stderr


def test_only_a_folder_with_a_file_counts_as_written(phone):
    assert ask(phone, "written") == ["empty"]
    write(phone, "my rows/a/one")
    answers = [ask(phone, "written", it) for it in ("", "my rows", "empty", "missing")]
    assert answers == [["files"], ["files"], ["empty"], ["empty"]]


@pytest.mark.parametrize(
    ("path", "answer"),
    [("src/__pycache__/a.pyc", "empty"), ("src/my app.py", "files"), ("src/upload", "files")],
)
def test_a_mirror_is_written_once_a_service_has_added_or_changed_a_file(phone, path, answer):
    write(phone, "src/my app.py", "code")
    write(phone, ".cloudlet-files", f"{hashlib.sha256(b'code').hexdigest()} ./src/my app.py\n")
    assert [ask(phone, "written", it) for it in ("", "src")] == [["empty"]] * 2
    write(phone, path)
    assert [ask(phone, "written", it) for it in ("", "src")] == [[answer]] * 2


def test_a_database_is_known_by_its_name_or_its_header(phone):
    for path in ("18/docker/PG_VERSION", "dump.rdb", "a b/app.db", "level/MANIFEST-000002"):
        write(phone, path)
    write(phone, "my notes", SQLITE)
    expected = ["MANIFEST-000002", "PG_VERSION", "app.db", "dump.rdb", "my notes"]
    assert sorted(ask(phone, "databases")) == expected
    assert ask(phone, "databases", "a b", source="d*") == ["app.db"]
    assert ask(phone, "databases", source=f"{phone.root}/{VOLUMES}/data/_data/18") == ["PG_VERSION"]


def test_uploads_code_and_the_files_of_tools_are_no_database(phone):
    for path in ("photo.jpg", "Thumbs.db", "db.py", "MANIFEST.in", "node_modules/geo/city.db"):
        write(phone, path, "x" * 1024)
    write(phone, ".coverage", SQLITE)
    assert (ask(phone, "databases"), ask(phone, "databases", source="new")) == ([], [])


def test_a_listing_has_the_newest_files_time_and_the_entries_with_files(phone):
    top = phone.root / VOLUMES / "data/_data"
    for path in ("lost+found/#12", ".cloudlet-disk/note"):
        write(phone, path)
    assert ask(phone, "listing") == ["empty"]
    for path, time in {"my rows/a/one": 7, "my rows/two": 2_000_000_000, ".env": 5}.items():
        write(phone, path)
        os.utime(top / path, (time, time))
    (phone.root / "link").symlink_to(top)
    for source in ("data", str(top), f"{phone.root}/link"):
        time, *names = ask(phone, "listing", source=source)
        assert (time, sorted(names)) == ("2000000000", [".env", "my rows"])
    assert ask(phone, "listing", "my rows/a") == ["7", "one"]
    assert (ask(phone, "listing", "none"), ask(phone, "listing", ".env")) == (["empty"], ["5"])
    assert ask(phone, "listing", source=f"{top}/.env") == ["5"]


def test_neither_a_missing_folder_nor_that_of_a_missing_disk_is_listed_as_empty(phone):
    point = phone.root / "my disk"
    point.mkdir()
    assert ask(phone, "listing", source=str(point)) == ["empty"]
    phone.write("etc/fstab", "UUID=1 " + str(point).replace(" ", r"\040") + " ext4 nofail 0 2\n")
    assert [ask(phone, "listing", source=f"{point}{it}") for it in ("", "/a")] == [["missing"]] * 2


@pytest.mark.parametrize("task", ["written", "databases", "listing"])
def test_a_sealed_volume_is_not_taken_for_an_empty_one(phone, task):
    (phone.root / VOLUMES / "sealed").mkdir()
    (phone.root / VOLUMES / "sealed/_data").symlink_to("sealed by cloudlet")
    assert "does not serve sealed" in ask(phone, task, source="sealed")
