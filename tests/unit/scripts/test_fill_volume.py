"""The files of an application's folder reach its volume, and the service's own files stay."""

from __future__ import annotations

import os
import subprocess
import tempfile
from collections.abc import Mapping
from pathlib import Path

from cloudlet.program.app_folder import AppFolder
from components.compose.translation.packing import content, pack
from tests.unit.needed_programs import needed

SCRIPT = Path(__file__).parents[3] / "components" / "scripts" / "fill_volume.sh"


def fill(volume: Path, files: dict[str, str], modes: Mapping[str, int] = {}) -> str:
    with tempfile.TemporaryDirectory() as folder:
        for name, text in files.items():
            Path(folder, name).parent.mkdir(exist_ok=True)
            Path(folder, name).write_text(text)
        for name, mode in modes.items():
            Path(folder, name).chmod(mode)
        disk, archive = AppFolder(Path(folder), Path(folder)), Path(folder, "archive")
        archive.write_bytes(pack(disk, content(disk, ".", ())))
        script = SCRIPT.read_text() + (SCRIPT.parent / "include/keep_modes.sh").read_text()
        command = [needed("busybox"), "sh", "-c", script, "fill", archive, volume, str(os.getuid())]
        return subprocess.run(command, capture_output=True, text=True, check=True).stderr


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
