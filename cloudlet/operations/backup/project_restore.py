"""Writes a backup's files into the lab's folder. It writes nowhere else, and overwrites nothing."""

import os
import stat
import sys
from collections.abc import Callable, Mapping
from enum import Enum, auto
from functools import cache
from pathlib import Path, PurePosixPath

from cloudlet.operations.errors import OperationError
from cloudlet.operations.plural import count_of
from cloudlet.operations.prompts import agrees, confirm
from components.base import atomic_file
from components.compose.folders.data_folders import KEEP_FILE
from components.compose.translation.disk import GitError
from components.project import ignored_folders
from components.project.hints import hint
from components.storage.files.entries import listed, shown
from components.storage.folders import git_files

from .archive import Backup, ProjectFile
from .project_files import NEVER_SAVED

_INCOMPLETE = ProjectFile(
    mode=stat.S_IFREG | 0o644,
    content=b"The backup had only a part of this folder, so `up` leaves its volume alone.\n"
    b"Delete this file when the folder is complete again.\n",
)


class _Destination(Enum):
    """Where a file of the backup is written."""

    NOWHERE = auto()
    OWN_PLACE = auto()
    SPARE_FOLDER = auto()


def restore_files(
    backup: Backup, root: Path, lab_file: Path, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Restores the missing files. If the lab's file exists, the user may have deleted them on
    purpose, and is asked. Raises OperationError."""
    is_new = not lab_file.exists()
    spare = f"backups/files-{backup.made:%Y-%m-%dT%H-%M-%SZ}"
    try:
        missing, different = _compare(backup, root, is_new=is_new)
        if missing and not is_new and not _wants(missing, backup, echo, yes=yes):
            different |= {name: file for name, file in missing.items() if file is not _INCOMPLETE}
            missing = {}
        _write_all(root, missing)
        if different:
            ignored_folders.make_backups(root)
        _write_all(root, {f"{spare}/{_below(name)}": file for name, file in different.items()})
    except OSError as error:
        raise OperationError(f"{error.filename} cannot be restored: {error.strerror}") from None
    except GitError as error:
        raise OperationError(
            f"no file is restored, because only git knows which ones you have deleted, and {error}"
        ) from None
    if count := sum(not stat.S_ISDIR(file.mode) for file in missing.values()):
        echo(f"restored {count_of(count, 'file')} of the lab's folder")
    if different:
        echo(
            "These files differ from the backup, or belong outside this folder. To use the "
            f"backup's, copy them from {spare}:\n{listed(map(shown, different))}"
        )
    report_incomplete(backup, root, echo)
    if backup.project.left_out:
        echo("\n- ".join(["The backup does not contain:", *map(shown, backup.project.left_out)]))
    # It comes last, so that a second run completes an interrupted one.
    if is_new:
        atomic_file.write(lab_file.resolve(), backup.configuration)
        echo(f"restored {lab_file.name} of {backup.day}")
    elif lab_file.read_text(encoding="utf-8") != backup.configuration:
        echo(f"{lab_file.name} stays as it is, with your changes since {backup.day}")


def report_incomplete(
    backup: Backup, root: Path, echo: Callable[[str], None], wanted: str = ""
) -> None:
    """Names each folder that lacks files which it had at the backup. If ``wanted`` names volumes or
    stacks, it leaves out the folders that only other stacks use."""
    project, lines = backup.project, list[str]()
    # An older backup has no lists.
    files = [name for name, file in project.files.items() if not stat.S_ISDIR(file.mode)]
    saved = {
        top: [name.removeprefix(f"{top}/") for name in files if name.startswith(f"{top}/")]
        for top in project.whole
    }
    unrelated = _of_other_stacks(backup, wanted.replace(",", " ").split())
    for top, names in {**saved, **project.lists}.items():
        if top in unrelated:
            continue
        if lacking := [name for name in names if not os.path.lexists(_at(root, top) / name)]:
            count = f"{len(lacking)} of {count_of(len(names), 'file')}"
            lines.append(f"- {shown(top)} lacks {count}, such as {shown(lacking[0])}")
    if lines:
        start = (
            "These folders are incomplete on this computer. If a restored volume has the files, "
            f"`{hint('up')}` keeps them there, and names the command that fetches them:"
        )
        echo("\n".join([start, *lines]))


def _of_other_stacks(backup: Backup, wanted: list[str]) -> set[str]:
    if not wanted:
        return set()
    stacks = {*wanted, *(volume.stack for volume in backup.volumes if volume.name in wanted)}
    folders = backup.project.of_stacks
    wanted_folders = {folder for stack in stacks for folder in folders.get(stack, ())}
    return {
        folder for listed_folders in folders.values() for folder in listed_folders
    } - wanted_folders


def _wants(
    missing: Mapping[str, ProjectFile], backup: Backup, echo: Callable[[str], None], *, yes: bool
) -> bool:
    question = f"This folder lacks these files of {backup.day}:\n{listed(map(shown, missing))}"
    if sys.stdin.isatty() and not yes:
        echo(question)
        return agrees("Restore them?")
    confirm(question, yes=yes)
    return True


def _compare(
    backup: Backup, root: Path, *, is_new: bool
) -> tuple[dict[str, ProjectFile], dict[str, ProjectFile]]:
    """Returns the files to write to their places, and those whose place is taken or elsewhere."""
    files: dict[str, ProjectFile] = {}
    for folder in backup.project.partial:
        if not _at(root, folder).exists():
            files[f"{folder}/{KEEP_FILE}"] = _INCOMPLETE
    files.update(backup.project.files)
    was_committed = _history(backup, root)

    missing: dict[str, ProjectFile] = {}
    different: dict[str, ProjectFile] = {}
    for name, file in files.items():
        destination = _destination(root, name, file, was_committed, is_new=is_new)
        if destination is _Destination.OWN_PLACE:
            missing[name] = file
        elif destination is _Destination.SPARE_FOLDER and not stat.S_ISDIR(file.mode):
            different[name] = file
    return missing, different


def _destination(
    root: Path, name: str, file: ProjectFile, was_committed: Callable[[str], bool], *, is_new: bool
) -> _Destination:
    path = _at(root, name)
    if any(part in NEVER_SAVED for part in name.lower().split("/")):
        return _Destination.NOWHERE
    if _is_same(path, file):
        return _Destination.NOWHERE
    if os.path.lexists(path):
        # A lab that is set up here already uses this computer's files outside its folder.
        is_outside = name != _below(name)
        return _Destination.NOWHERE if is_outside and not is_new else _Destination.SPARE_FOLDER
    if not _is_inside(root, name):
        return _Destination.SPARE_FOLDER
    # A page that was deleted after the backup must not go online again. Only git can tell it from
    # an ignored file that a clone never had.
    if not is_new and was_committed(name) and not git_files.is_ignored(path):
        return _Destination.SPARE_FOLDER
    return _Destination.OWN_PLACE


def _history(backup: Backup, root: Path) -> Callable[[str], bool]:
    """Returns a test of whether git's history has a file of a folder that the backup has
    completely. The test raises GitError, so it asks git only about that file's folders."""

    @cache
    def committed_in(folder: str) -> set[str]:
        if not (_is_inside(root, folder) and (root / folder).is_dir()):
            return set()
        history = git_files.committed(root / folder)
        return {os.path.normpath(f"{folder}/{name}") for name, _ in history}

    def was_committed(name: str) -> bool:
        above = filter(PurePosixPath(name).is_relative_to, backup.project.whole)
        return any(name in committed_in(folder) for folder in above)

    return was_committed


def _at(root: Path, name: str) -> Path:
    return Path.home() / name[2:] if name.startswith("~/") else root / name


def _is_same(path: Path, file: ProjectFile) -> bool:
    if stat.S_ISDIR(file.mode):
        return path.is_dir()
    if stat.S_ISLNK(file.mode):
        return path.is_symlink() and os.fsencode(path.readlink()) == file.content
    is_alike = (
        os.access(path, os.R_OK) and path.is_file() and path.stat().st_size == len(file.content)
    )
    return is_alike and path.read_bytes() == file.content


def _is_inside(root: Path, name: str) -> bool:
    above = [root / parent for parent in PurePosixPath(name).parents[:-1]]
    return name == _below(name) and not any(
        folder.is_symlink() or folder.is_file() for folder in above
    )


def _below(name: str) -> str:
    """Returns a relative path without ``..`` for any file's name."""
    parts = PurePosixPath(name).parts
    if not name.startswith(("/", "~/")) and ".." not in parts:
        return name
    return "/".join(
        ["outside", *(part for part in parts if part.strip("/") not in ("", "~", ".."))]
    )


def _write_all(root: Path, files: Mapping[str, ProjectFile]) -> None:
    for name, file in files.items():
        path = root / name
        if not _is_inside(root, name):
            raise OperationError(
                f"{shown(name)} cannot be restored, because a link or a file is in the place of "
                "its folder; move that away, or restore in an empty folder"
            )
        path.parent.mkdir(parents=True, exist_ok=True)
        if stat.S_ISDIR(file.mode) and not path.is_symlink():
            path.mkdir(exist_ok=True)
            path.chmod(file.mode & 0o777 | stat.S_IRWXU)
        elif os.path.lexists(path):
            continue
        elif stat.S_ISLNK(file.mode):
            path.symlink_to(os.fsdecode(file.content))
        else:
            # The file's own name may be too long for a suffix.
            atomic_file.write(part := path.with_name(".cloudlet-part"), file.content, mode=0o600)
            # A different mode would restart the service, or build its image again.
            part.chmod(file.mode & 0o777)
            part.replace(path)
