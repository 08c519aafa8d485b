"""A filler unpacks its version of a folder, and removes the versions that no filler keeps."""

import os
import subprocess

import pytest

from components.compose.folders.filler import read_script
from components.compose.folders.listing import content
from components.compose.folders.packing import pack
from components.storage.folders.app_folder import AppFolder
from tests.support.file_trees import write
from tests.support.needed_programs import needed

OLD, NEW = "0000000a", "0000000b"


@pytest.fixture
def fill(tmp_path):
    applets = tmp_path / "bin"
    for folder in (applets, tmp_path / "volume"):
        folder.mkdir()
    subprocess.run([needed("busybox"), "--install", "-s", applets], check=True)

    def run(version, files, *, polls=1, meanwhile=":", end=None):
        write(tmp_path / version, files)
        disk = AppFolder(tmp_path / version, tmp_path)
        archive = pack(disk, dict(content(disk, ".", ())))
        write(tmp_path / "parts", {"1": archive[:40], "2": archive[40:end]})
        clock = f'sync() {{ :; }}; sleep() {{ {meanwhile}; [ "$polls" -lt {polls} ]; }}\n'
        words = [tmp_path / "volume", tmp_path / "parts", version, str(os.getuid())]
        command = [applets / "sh", "-c", clock + read_script("keep_release.sh"), "fill", *words]
        subprocess.run(command, env={"PATH": str(applets)}, check=False)
        found = (it for it in words[0].glob("*/**/*") if it.is_file())
        return {str(it.relative_to(words[0])): it.read_bytes() for it in found}

    return run


def test_a_version_stays_while_its_filler_runs(fill):
    fill(OLD, {"a": b"1"})
    found = fill(NEW, {"a": b"2"}, polls=61, meanwhile=f"rm -f {OLD}.unused.*")
    assert found == {f"{OLD}/a": b"1", f"{NEW}/a": b"2"}


def test_an_unused_version_leaves_only_the_files_that_differ(fill):
    fill(OLD, {"same": b"1", "a b/gone": b"2"})
    found = fill(NEW, {"same": b"1"}, polls=61)
    assert found == {f"{NEW}/same": b"1", f"old/{OLD}/a b/gone": b"2"}


def test_an_overwritten_file_is_kept_when_its_version_goes(fill):
    fill(OLD, {"key": b"1"})
    assert fill(NEW, {"key": b"2"}, polls=61) == {f"{NEW}/key": b"2", f"old/{OLD}/key": b"1"}


def test_a_restarted_filler_removes_nothing_before_the_others_can_start(fill):
    fill(OLD, {"a": b"1"})
    for _ in range(2):
        assert f"{OLD}/a" in fill(NEW, {"a": b"2"})


def test_no_task_finds_half_of_a_version(fill, tmp_path):
    files = {"a": os.urandom(100_000)}
    fill(NEW, files, end=70_000)
    assert not (tmp_path / "volume" / NEW).exists()
    assert fill(NEW, files) == {f"{NEW}/a": files["a"]}


def test_a_phone_lists_the_files_of_a_mirror_and_of_the_newest_version(phone):
    for path in (
        "/_data/a b",
        "/_data/.cloudlet-files",
        f".release/_data/{NEW}/c",
        ".release/_data/newest",
    ):
        phone.write(f"var/lib/docker/volumes/v{path}", NEW)
    listed = phone.succeeds(
        "folder_files.sh", "list", "v", "v.release", "missing", "missing.release"
    )
    assert listed.splitlines() == [
        "v v:/ mirror",
        "v v:/ ./a b",
        f"v v.release:/{NEW}/ release",
        f"v v.release:/{NEW}/ ./c",
    ]


def test_a_version_that_a_revert_brings_back_is_the_newest(fill, tmp_path):
    for version in (OLD, NEW, OLD):
        fill(version, {version: b"1"})
    assert (tmp_path / "volume/newest").read_text() == f"{OLD}\n"


def test_a_removed_version_of_a_failed_rollout_is_not_the_newest(fill, tmp_path):
    fill(NEW, {"a": b"typo"})
    fill(OLD, {"a": b"1"}, polls=61, meanwhile=f"[ ! -d {NEW} ] || echo {NEW} >newest")
    assert (tmp_path / "volume/newest").read_text() == f"{OLD}\n"
