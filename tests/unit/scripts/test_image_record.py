"""A record stays beside its volume's files, and only on a phone that serves them."""

import shutil

import pytest

from tests.support.fake_phone import SHELLS, FakePhone

SCRIPT = "image_record.sh"
VOLUMES = "var/lib/docker/volumes"
RECORD = r'{"target":"/my  d\u00e4ta/$(id)*"}'


@pytest.fixture(params=SHELLS)
def phone(request, tmp_path):
    made = FakePhone(tmp_path, request.param)
    made.program("sync", "")
    made.write(f"{VOLUMES}/data/_data/.rows", "seven")
    made.write(f"{VOLUMES}/metadata.db", "")
    (made.root / VOLUMES / "new/_data").mkdir(parents=True)
    (made.root / VOLUMES / "sealed").mkdir()
    (made.root / VOLUMES / "sealed/_data").symlink_to("sealed by cloudlet")
    return made


def write(phone, *lines):
    return phone.run(SCRIPT, "write", settings={"RECORDS": "\n".join(lines)})


def test_a_record_comes_back_unchanged_and_leaves_an_empty_volume_empty(phone):
    assert write(phone, f"new {RECORD}", f"@app {RECORD}").returncode == 0
    listed = phone.run(SCRIPT, "list").stdout.splitlines()
    assert listed == ["data files ", f"new empty {RECORD}", f"@app files {RECORD}"]


def test_the_record_of_a_phones_folder_is_not_among_the_files_that_down_removes(phone):
    write(phone, f"@app {RECORD}")
    shutil.rmtree(phone.root / "var/lib/cloudlet", ignore_errors=True)
    assert f"@app files {RECORD}" in phone.run(SCRIPT, "list").stdout


def test_a_name_alone_removes_its_record(phone):
    write(phone, f"data {RECORD}")
    assert write(phone, "data ").returncode == 0
    assert [it.name for it in (phone.root / VOLUMES / "data").iterdir()] == ["_data"]


@pytest.mark.parametrize("volume", ["sealed", "missing"])
def test_a_phone_without_the_files_refuses_their_record(phone, volume):
    done = write(phone, f"{volume} {RECORD}")
    assert (done.returncode, f"does not serve {volume}" in done.stderr) == (1, True)
