"""The files of an application's folder reach its volume, and the service's own files stay."""

from __future__ import annotations

import os
import subprocess
import tarfile
import tempfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from components.compose.folders.filler import WRITTEN
from components.compose.folders.listing import content
from components.compose.folders.packing import pack
from components.storage.folders.app_folder import AppFolder
from tests.support.needed_programs import needed
from tests.support.sqlite_files import count_rows, log_rows, write_database

SCRIPT = Path(__file__).parents[3] / "components" / "scripts" / "fill_volume.sh"


def fill(
    volume: Path, files: Mapping[str, str | bytes], modes: Mapping[str, int] = {}, *, written=False
) -> str:
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            Path(folder, name).parent.mkdir(exist_ok=True)
            Path(folder, name).write_bytes(os.fsencode(text))
        for name, mode in modes.items():
            Path(folder, name).chmod(mode)
        disk, archive = AppFolder(Path(folder), Path(folder)), Path(folder, "archive")
        archive.write_bytes(pack(disk, dict(content(disk, ".", ()))))
        script = SCRIPT.read_text() + (SCRIPT.parent / "include/keep_modes.sh").read_text()
        command = [needed("busybox"), "sh", "-c", script, "fill", archive, volume, str(os.getuid())]
        command += [WRITTEN] * written
        # The container has no GNU programs, which know more options.
        applets = tempfile.mkdtemp(dir=folder)
        subprocess.run([needed("busybox"), "--install", "-s", applets], check=True)
        # It would write out all that this computer has cached.
        Path(applets, "sync").unlink()
        Path(applets, "sync").write_text("#!/bin/sh\n")
        Path(applets, "sync").chmod(0o755)
        return subprocess.run(
            command, env={"PATH": applets}, capture_output=True, text=True, check=True
        ).stderr


def held(volume: Path) -> dict[str, str]:
    files = (path for path in volume.rglob("[!.]*") if path.is_file())
    return {str(path.relative_to(volume)): path.read_text() for path in files}


def test_new_edited_and_removed_files_follow_the_folder(tmp_path: Path) -> None:
    first = {"a": "1", "old": "1", "-x y/$(z) \\n*": "", "later-a-folder": "1"}
    second = {"a": "2", "new": "2", "-x y/$(z) \\n*": "2", "later-a-folder/b": "2"}
    for files in (first, second, second):
        assert fill(tmp_path, files) == ""
        assert held(tmp_path) == files


def test_what_the_service_wrote_is_never_replaced_or_removed(tmp_path: Path) -> None:
    fill(tmp_path, {"edited": "1", "removed": "1", "used-up": "1"})
    own = dict.fromkeys(("edited", "removed", "added", "other"), "the service's")
    for name, text in own.items():
        (tmp_path / name).write_text(text)
    (tmp_path / "used-up").unlink()
    for version in "23":
        log = fill(tmp_path, {"edited": version, "added": version, "used-up": "1"})
        assert held(tmp_path) == own
        assert "kept ./edited" in log


def test_an_edit_arrives_after_the_services_version_is_removed(tmp_path: Path) -> None:
    (tmp_path / "a").write_text("the service's")
    fill(tmp_path, {"a": "1"})
    (tmp_path / "a").unlink()
    fill(tmp_path, {"a": "2"})
    assert held(tmp_path) == {"a": "2"}


def test_modes_follow_the_folder_in_both_directions(tmp_path: Path) -> None:
    files = {"key": "1", "own": "1", "in/a": "1"}
    fill(tmp_path, files)
    (tmp_path / "own").chmod(0o400)
    for modes in ({"key": 0o600, "in": 0o777}, {"key": 0o644, "in": 0o755}):
        fill(tmp_path, files, modes)
        found = {name: (tmp_path / name).stat().st_mode & 0o777 for name in (*modes, "own")}
        assert found == modes | {"own": 0o400}
    assert not (tmp_path / ".cloudlet-modes").exists()


def set_aside(volume: Path) -> list[tuple[str, bytes]]:
    found = []
    for archive in (volume / ".cloudlet-set-aside").glob("*"):
        with tarfile.open(archive) as tar:
            found += [(it.name, tar.extractfile(it).read()) for it in tar]
    return sorted(found)


def test_a_written_volume_keeps_and_names_each_file_that_the_folder_takes_away(tmp_path):
    odd = "-x y/$(z) *"
    assert fill(tmp_path, {"same": "1", "edited": "1", odd: "1"}, written=True) == ""
    log = fill(tmp_path, {"same": "1", "edited": "2"}, written=True)
    assert f"set ./{odd} aside in .cloudlet-set-aside/" in log
    assert "set ./edited aside" in log
    fill(tmp_path, {"same": "1", "edited": "3"}, written=True)
    assert fill(tmp_path, {"same": "1", "edited": "3"}, written=True) == ""
    assert set_aside(tmp_path) == [(f"./{odd}", b"1"), ("./edited", b"1"), ("./edited", b"2")]
    assert ((tmp_path / odd).exists(), (tmp_path / "edited").read_text()) == (False, "3")


def test_nothing_is_removed_if_it_cannot_be_set_aside(tmp_path):
    fill(tmp_path, {"a": "1", "b": "1"}, written=True)
    (tmp_path / ".cloudlet-set-aside").touch()
    with pytest.raises(subprocess.CalledProcessError):
        fill(tmp_path, {"a": "2"}, written=True)
    assert held(tmp_path) == {"a": "1", "b": "1"}


@pytest.fixture
def database(tmp_path_factory):
    def make(rows):
        file = tmp_path_factory.mktemp("computer") / "app"
        write_database(file, rows)
        return file.read_bytes()

    return make


@pytest.mark.parametrize("logged", [0, 2])
def test_tidying_the_computer_takes_no_row_and_no_upload(tmp_path, database, logged):
    fill(tmp_path, {"config": "1", "app": database(10), "up/a": "1", "up/b": "1"}, written=True)
    if logged:
        log_rows(tmp_path / "app", logged)
    assert "kept ./app" in fill(tmp_path, {"config": "1", "up/b": "1"}, written=True)
    assert "kept ./up/b" in fill(tmp_path, {"config": "2"}, written=True)
    assert count_rows(tmp_path / "app") == 10 + logged
    assert [(tmp_path / it).read_text() for it in ("config", "up/a", "up/b")] == ["2", "1", "1"]


def test_an_edited_database_never_replaces_the_one_in_a_written_volume(tmp_path, database):
    fill(tmp_path, {"app": database(10)}, written=True)
    log_rows(tmp_path / "app", 2)
    assert "kept ./app" in fill(tmp_path, {"app": database(50)}, written=True)
    assert count_rows(tmp_path / "app") == 12


def test_a_database_that_no_service_writes_follows_the_folder(tmp_path, database):
    for rows in (10, 50):
        assert fill(tmp_path, {"app": database(rows)}) == ""
        assert count_rows(tmp_path / "app") == rows
