"""An archive that a container has rewritten puts no file outside of the folder for its files."""

import io
import tarfile
from pathlib import Path
from types import SimpleNamespace

import pytest

from cloudlet.operations.files import unpacking


def member(name, kind=tarfile.REGTYPE, link="", size=0):
    made = tarfile.TarInfo(name)
    made.type, made.linkname, made.size = kind, link, size
    return made


@pytest.mark.parametrize(
    "members",
    [
        [member("../outside")],
        [member("up", tarfile.SYMTYPE, ".."), member("up/outside")],
        [member("link", tarfile.SYMTYPE, "../outside"), member("link")],
        [member("hard", tarfile.LNKTYPE, "../archive")],
        [member("pipe", tarfile.FIFOTYPE)],
        [member("large", size=11)],
    ],
    ids=lambda members: members[0].name,
)
def test_what_up_never_packs_is_refused(tmp_path, monkeypatch, members):
    monkeypatch.setattr(
        unpacking.shutil, "disk_usage", lambda _: SimpleNamespace(free=4096 * len(members) + 10)
    )
    with tarfile.open(tmp_path / "archive", "w:gz") as packed:
        for each in members:
            packed.addfile(each, io.BytesIO(bytes(each.size)))
    is_large = members[0].name == "large"
    with pytest.raises(unpacking.OperationError if is_large else (ValueError, FileExistsError)):
        unpacking.unpack(tmp_path / "archive", tmp_path / "files")
    assert sorted(it.name for it in tmp_path.iterdir()) == ["archive", "files"]


@pytest.mark.integration
def test_an_archive_of_300_megabytes_comes_back(tmp_path):
    video = tarfile.TarInfo("video")
    video.size = 300 * 1024**2
    with (
        tarfile.open(tmp_path / "archive", "w:gz", compresslevel=1) as packed,
        Path("/dev/zero").open("rb") as zeros,
    ):
        packed.addfile(video, zeros)
    unpacking.unpack(tmp_path / "archive", tmp_path / "files")
    assert (tmp_path / "files/video").stat().st_size == video.size
    (tmp_path / "files/video").unlink()
