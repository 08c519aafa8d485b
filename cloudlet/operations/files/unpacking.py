"""Restores files that `up` replaced or removed in a volume.

A container can modify a filler's archive, so it is never unpacked as root on the phone. The files
pass through the user's computer, and enter the volume with all the checks of `cp`.
"""

import os
import shutil
import tarfile
import tempfile
import zlib
from collections.abc import Callable, Iterator
from pathlib import Path, PurePosixPath

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.volumes import homes, set_aside_files
from components.base.chunk_reader import ChunkReader
from components.base.sizes import format_size
from components.project.folder import lab_folder
from components.project.hints import hint, option_hint
from components.remote.ssh import connect
from components.storage.files import set_aside
from components.storage.files.entries import shown

from .arguments import CopyRequest
from .copying import copy_files

_BLOCK = 4096


def put_back(
    lab: DeployedLab, name: str, phone: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Copies files that `up` replaced or removed back into their volume, from the archive ``name``.
    Keeps the archive, and asks before it overwrites a file.

    Raises:
        OperationError, PhoneError: there is no such archive, the answer was no, or a copy failed.
    """
    hosts = homes.find_deployed_homes(lab).answering
    archive, *others = set_aside_files.named(hosts, name, phone)
    if phones := sorted({other.phone for other in others} - {archive.phone}):
        raise OperationError(
            f"several phones have {name}; name one, as in "
            f"{option_hint('phone', phones[0], 'restore')}"
        )

    def request(path: str, local: Path, *, is_upload: bool) -> CopyRequest:
        return CopyRequest(
            volume=archive.volume,
            path=path,
            local=str(local),
            is_upload=is_upload,
            into_folder=False,
        )

    # /tmp may be in memory.
    (generated := lab_folder() / ".cloudlet").mkdir(exist_ok=True)
    with tempfile.TemporaryDirectory(dir=generated) as scratch:
        packed, files = Path(scratch, "packed"), Path(scratch, "files")
        try:
            if archive.file.endswith(".tar.gz"):
                path = f"{set_aside_files.FOLDER}/{archive.file}"
                download = request(path, packed, is_upload=False)
                copy_files(lab, download, archive.phone, lambda _: None, yes=False)
                unpack(packed, files)
            else:
                with connect(hosts[archive.phone]) as session:
                    unpack(
                        set_aside.pack(session, archive.moved or archive.volume, archive.file),
                        files,
                    )
        except (OSError, EOFError, ValueError, tarfile.TarError, zlib.error) as error:
            raise OperationError(f"{name} is damaged, so nothing was put back: {error}") from None
        serving = "" if archive.moved else archive.phone
        copy_files(lab, request("", files, is_upload=True), serving, echo, yes=yes)
    echo(
        f"{name} stays. If a service reads these files only at its start, run "
        f"`{hint('restart', service='<service>')}`"
    )


def unpack(archive: Path | Iterator[bytes], folder: Path) -> None:
    """Unpacks files and symlinks into ``folder``. Raises ValueError for other or unsafe entries."""
    folder.mkdir()
    size, free = 0, shutil.disk_usage(folder).free
    with (
        tarfile.open(archive, "r:gz")
        if isinstance(archive, Path)
        else tarfile.open(fileobj=ChunkReader(archive), mode="r|", ignore_zeros=True)
    ) as packed:
        for member in (member for member in packed if not member.isdir()):
            size += member.size + _BLOCK
            if size > free:
                raise OperationError(
                    f"the files pass through this computer, which has only {format_size(free)} "
                    f"free in {folder.parents[1]}; make room"
                )
            target = _target(folder, member.name)
            target.parent.mkdir(parents=True, exist_ok=True)
            if member.issym():
                target.symlink_to(member.linkname)
            elif member.islnk() and not isinstance(archive, Path):
                shutil.copy2(_target(folder, member.linkname), target, follow_symlinks=False)
            elif member.isreg() and (content := packed.extractfile(member)):
                with target.open("xb") as file:
                    shutil.copyfileobj(content, file)
                # `cp` must be able to read the file.
                target.chmod(member.mode & 0o777 | 0o400)
                os.utime(target, (member.mtime, member.mtime))
            else:
                raise ValueError(f"{shown(member.name)} is neither a file nor a link")


def _target(folder: Path, name: str) -> Path:
    path = PurePosixPath(name)
    if (
        path.is_absolute()
        or ".." in path.parts
        or any((folder / parent).is_symlink() for parent in path.parents)
    ):
        raise ValueError(f"{shown(name)} leads out of the volume")
    return folder / path
