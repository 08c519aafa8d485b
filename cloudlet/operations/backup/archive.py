"""The format of a backup: one file, encrypted by `age` with a passphrase.

``age -d FILE | tar -xz`` opens it, too, so a backup does not depend on this program. Each volume is
a tar archive split into numbered files, so no computer needs memory or disk for a whole volume at
once. To unpack one, run ``cat volumes/phone-1/go_coffee_postgres/* | tar -x``.

That tar was read while the services ran. The one in ``changes/`` has what they changed meanwhile,
and the list ``.cloudlet.state`` of all files that belong to the backup's moment.
"""

import gzip
import json
import os
import re
import stat
import tarfile
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime
from functools import partial
from itertools import groupby
from operator import itemgetter
from pathlib import Path
from typing import IO, Any, BinaryIO, cast

from isal import igzip_lib, igzip_threaded

from cloudlet.operations.errors import OperationError
from components.base import atomic_file
from components.base.chunk_reader import in_groups
from components.project import ignored_folders
from components.project.folder import lab_folder

from . import age_file

# Format 1 has no volumes, and format 2 no changes.
FORMAT = 3
_ABOUT = "backup.json"
_STATE = "state.json"
_SWARM = "swarm.tar.gz"
_VOLUMES = "volumes"
_CHANGES = "changes"
_PROJECT = "project"
_PART = 8 * 1024 * 1024
_PIECE = 256 * 1024
# About as small as `gzip -1`. The next level takes twice as long.
_COMPRESSION = 2
# The stub of isal declares an instance.
_DeflateError = cast(type[Exception], igzip_lib.IsalError)


@dataclass(frozen=True, kw_only=True)
class BackupVolume:
    """Describes one volume in a backup file.

    ``name`` is Docker's name, ``stack`` the stack that uses it, and ``phone`` its source. ``owner``
    (``uid:gid``) and ``mode`` belong to its root folder. ``constraints`` and ``everywhere`` (global
    mode) describe its service. ``size`` is the size of its tar archive in bytes. ``images`` is the
    history of the images that ran on the volume, in base64. If it ``has_changes``, a second tar
    completes the first one.
    """

    name: str
    stack: str
    phone: str
    owner: str
    mode: str
    constraints: tuple[str, ...] = ()
    everywhere: bool = False
    size: int = 0
    images: str = ""
    has_changes: bool = False


@dataclass(frozen=True, kw_only=True)
class ProjectFile:
    """A file, folder or symlink. ``mode`` includes the type. A link's ``content`` is its target."""

    mode: int
    content: bytes = field(default=b"", repr=False)


@dataclass(frozen=True, kw_only=True)
class ProjectFiles:
    """The files that `up` reads, by their path from the lab's folder. ``whole`` are the mirrored
    folders and build contexts among them. Of a ``partial`` folder, only files with another use are
    saved, such as the compose file. ``left_out`` has lines for the user. ``lists`` names the files
    of each mirrored folder and build context, whether or not they are saved. ``of_stacks`` has
    each stack's folders."""

    files: Mapping[str, ProjectFile] = frozendict()
    whole: tuple[str, ...] = ()
    partial: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()
    lists: Mapping[str, list[str]] = frozendict()
    of_stacks: Mapping[str, list[str]] = frozendict()


@dataclass(frozen=True, kw_only=True)
class Backup:
    """The contents of a backup, apart from the volumes' files.

    ``phone`` is the manager that supplied the Raft data, and ``node_id`` its node. ``state`` is
    Pulumi's export with encrypted secrets; ``configuration`` is the text of the lab's config file.
    ``swarm`` is a gzipped tar of Docker's ``swarm`` folder, which is secret because it has the
    swarm's private keys. ``volumes`` only describes the volumes; :func:`contents` reads their
    files.
    """

    made: datetime
    stack: str
    phone: str
    swarm_id: str
    node_id: str
    configuration: str
    state: Mapping[str, Any]
    swarm: bytes
    volumes: tuple[BackupVolume, ...] = ()
    project: ProjectFiles = field(default_factory=ProjectFiles)

    @property
    def day(self) -> str:
        return f"{self.made:%Y-%m-%d %H:%M} UTC"


@dataclass(frozen=True, kw_only=True)
class OpenedBackup:
    """A backup's file, its contents and its passphrase."""

    file: Path
    backup: Backup
    secret: str = field(repr=False)


def file_name(stack: str, made: datetime) -> str:
    """Returns a backup's default file name, which is valid on every file system."""
    return f"{stack}-{made:%Y-%m-%dT%H-%M-%SZ}.tar.gz.age"


@contextmanager
def reserve_file(file: Path) -> Generator[None]:
    """Creates the empty backup ``file``, readable for its owner only, before the ``with`` block.

    If the file is still empty after the block, it is deleted. Raises OperationError if the file
    already exists or cannot be written.
    """
    try:
        if file.resolve().is_relative_to(lab_folder() / ignored_folders.BACKUPS):
            ignored_folders.make_backups(lab_folder())
        file.parent.mkdir(parents=True, exist_ok=True)
        file.touch(mode=0o600, exist_ok=False)
    except FileExistsError as error:
        raise _exists_already(error.filename) from None
    except OSError as error:
        raise OperationError(f"{file} cannot be written: {error.strerror}") from None
    try:
        yield
    finally:
        if file.exists() and file.stat().st_size == 0:
            file.unlink()


def refuse_existing(file: Path) -> None:
    """Raises OperationError if ``file`` exists."""
    if file.is_dir():
        raise OperationError(f"FILE: {file} is a folder; name a new file, such as {file}/lab.age")
    if os.path.lexists(file):
        raise _exists_already(file)


def _exists_already(file: Path | str) -> OperationError:
    return OperationError(f"{file} exists already; choose a different FILE")


class BackupWriter:
    """Writes a backup archive: first the volumes' files, then the lab's other data."""

    def __init__(self, tar: BinaryIO) -> None:
        self._tar = tar

    def add_files(self, volume: BackupVolume, pieces: Iterable[bytes]) -> int:
        """Adds the volume's files, which ``pieces`` streams as a tar. Returns the size in bytes."""
        return self._add_tar(_folder(volume), pieces)

    def add_changes(self, volume: BackupVolume, pieces: Iterable[bytes]) -> None:
        """Adds the tar of changes that completes the volume's files."""
        self._add_tar(_folder(volume, _CHANGES), pieces)

    def _add_tar(self, folder: str, pieces: Iterable[bytes]) -> int:
        size = 0
        for number, part in enumerate(in_groups(pieces, _PART), 1):
            size += self._add(f"{folder}/{number:06}", *part)
        return size

    def add_lab(self, backup: Backup) -> None:
        about = {
            "format": FORMAT,
            "made": backup.made.isoformat(),
            "stack": backup.stack,
            "phone": backup.phone,
            "swarmId": backup.swarm_id,
            "nodeId": backup.node_id,
            "volumes": [
                {key: value for key, value in vars(volume).items() if key != "images"}
                for volume in backup.volumes
            ],
            "images": {
                _folder(volume): volume.images for volume in backup.volumes if volume.images
            },
            _PROJECT: {
                "modes": {name: file.mode for name, file in backup.project.files.items()},
                "whole": backup.project.whole,
                "partial": backup.project.partial,
                "leftOut": backup.project.left_out,
                "lists": backup.project.lists,
                "ofStacks": backup.project.of_stacks,
            },
        }
        for name, file in backup.project.files.items():
            if not stat.S_ISDIR(file.mode):
                self._add(_project_member(name), file.content)
        self._add(_ABOUT, json.dumps(about, indent=2).encode())
        self._add(_configuration(backup.stack), backup.configuration.encode())
        self._add(_STATE, json.dumps(backup.state).encode())
        self._add(_SWARM, backup.swarm)

    def _add(self, name: str, *content: bytes) -> int:
        member = tarfile.TarInfo(name)
        member.size = sum(map(len, content))
        member.mode = 0o600
        member.mtime = int(time.time())
        # A TarFile would copy each byte four more times.
        self._tar.writelines([member.tobuf(), *content, bytes(-member.size % tarfile.BLOCKSIZE)])
        return member.size


@contextmanager
def open_writer(file: Path, secret: str) -> Generator[BackupWriter]:
    """Yields a writer that encrypts a backup into ``file`` with the passphrase ``secret``.

    Call :func:`reserve_file` first. The file is complete only after the ``with`` block. Raises
    OperationError if the file cannot be written.
    """
    try:
        with atomic_file.replacing(file, mode=0o600) as part, part.open("wb") as raw:
            encrypted = age_file.AgeWriter(raw, secret)
            with _gzip(encrypted, "wb") as packed:
                yield BackupWriter(packed)
                # The end of a tar.
                packed.write(bytes(2 * tarfile.BLOCKSIZE))
            encrypted.finish()
    except OSError as error:
        raise OperationError(f"{file} cannot be written: {error.strerror}") from None


def read(file: Path, secret: Callable[[], str]) -> Backup:
    """Reads the backup in ``file``. Calls ``secret`` for the passphrase if `age` encrypted it.

    Reads the whole file, so that damage is found before anything is restored.

    Raises:
        OperationError: the file is no backup, the passphrase is wrong, or its format is too new.
    """
    members = {
        name: b"".join(content)
        for name, content in _members(file, secret)
        if not name.startswith((f"{_VOLUMES}/", f"{_CHANGES}/"))
    }
    try:
        return _backup(members)
    except KeyError, TypeError, ValueError:
        raise _unknown(file) from None


def contents(
    file: Path, secret: str, volumes: Iterable[BackupVolume]
) -> Iterator[tuple[BackupVolume, Iterator[bytes]]]:
    """Yields each of ``volumes`` with its tar stream from the backup ``file``, and later once more
    with its changes, if it has some. Consume each stream before the next."""
    wanted = {_folder(volume, top): volume for volume in volumes for top in (_VOLUMES, _CHANGES)}
    members = (
        (name.rpartition("/")[0], content) for name, content in _members(file, lambda: secret)
    )
    for folder, parts in groupby(members, key=itemgetter(0)):
        if folder in wanted:
            yield wanted[folder], (piece for _, content in parts for piece in content)


def _members(file: Path, secret: Callable[[], str]) -> Iterator[tuple[str, Iterator[bytes]]]:
    with _explaining(file), file.open("rb") as raw:
        if raw.read(len(age_file.MAGIC)) != age_file.MAGIC:
            raise OperationError(f"{file} is not a backup: it is not encrypted with age")
        raw.seek(0)
        with (
            _gzip(age_file.AgeReader(raw, secret()), "rb") as packed,
            tarfile.open(fileobj=packed, mode="r|", bufsize=_PIECE) as tar,
        ):
            for member in tar:
                content = tar.extractfile(member)
                if content is not None:
                    yield member.name, _pieces(file, content)
            # Read to the end: only the last chunk's mark shows that the file is complete.
            while packed.read(_PIECE):
                pass


def _pieces(file: Path, content: IO[bytes]) -> Iterator[bytes]:
    # The caller reads these while :func:`_members` is suspended.
    with _explaining(file):
        yield from iter(partial(content.read, _PIECE), b"")


@contextmanager
def _explaining(file: Path) -> Generator[None]:
    """Turns each error of reading ``file`` into an OperationError."""
    try:
        yield
    except age_file.PayloadError:
        raise OperationError(
            f"{file} cannot be opened: the passphrase is right, but the file is damaged or "
            "incomplete; copy it again, or use a different backup"
        ) from None
    except age_file.AgeError:
        raise OperationError(
            f"{file} cannot be opened: the passphrase is wrong, or the file is damaged"
        ) from None
    except tarfile.TarError, EOFError, gzip.BadGzipFile, _DeflateError:
        raise _unknown(file) from None
    except OSError as error:
        raise OperationError(f"{file} cannot be read: {error.strerror}") from None


def _gzip(file: age_file.AgeReader | age_file.AgeWriter, mode: str) -> BinaryIO:
    """Opens a gzip stream. Its thread works on ``file``, while the caller's talks to a phone."""
    opened = igzip_threaded.open(file, mode, _COMPRESSION, threads=1)  # pyright: ignore[reportUnknownMemberType]
    return cast(BinaryIO, opened)


def _backup(members: Mapping[str, bytes]) -> Backup:
    about = json.loads(members[_ABOUT])
    if not 1 <= about["format"] <= FORMAT or not re.fullmatch(r"[\w.-]+", about["stack"]):
        raise ValueError
    return Backup(
        made=datetime.fromisoformat(about["made"]).astimezone(UTC),
        stack=about["stack"],
        phone=about["phone"],
        swarm_id=about["swarmId"],
        node_id=about["nodeId"],
        configuration=members[_configuration(about["stack"])].decode(),
        state=json.loads(members[_STATE]),
        swarm=members[_SWARM],
        volumes=tuple(
            _volume(volume, about.get("images", {})) for volume in about.get("volumes", ())
        ),
        project=_project(about[_PROJECT], members) if _PROJECT in about else ProjectFiles(),
    )


def _project(about: Mapping[str, Any], members: Mapping[str, bytes]) -> ProjectFiles:
    return ProjectFiles(
        files={
            name: ProjectFile(
                mode=mode, content=b"" if stat.S_ISDIR(mode) else members[_project_member(name)]
            )
            for name, mode in about["modes"].items()
        },
        whole=tuple(about["whole"]),
        partial=tuple(about["partial"]),
        left_out=tuple(about["leftOut"]),
        lists=about.get("lists", {}),
        of_stacks=about.get("ofStacks", {}),
    )


def _project_member(name: str) -> str:
    """Returns a name that `tar` unpacks below its own folder, also for a file outside the lab's."""
    parts = ({"": "%root", "..": "%up"}.get(part, part) for part in name.split("/"))
    return "/".join([_PROJECT, *parts])


def _volume(values: Mapping[str, Any], images: Mapping[str, str]) -> BackupVolume:
    changed: dict[str, Any] = {**values, "constraints": tuple(values["constraints"])}
    volume = BackupVolume(**changed)
    return replace(volume, images=images.get(_folder(volume), ""))


def _unknown(file: Path) -> OperationError:
    return OperationError(f"{file} is not a backup that this version of cloudlet can read")


def _folder(volume: BackupVolume, top: str = _VOLUMES) -> str:
    return f"{top}/{volume.phone}/{volume.name}"


def _configuration(stack: str) -> str:
    return f"Pulumi.{stack}.yaml"
