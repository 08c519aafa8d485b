"""Finds what `status` must say about released folders. Reads only this computer's files."""

from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path

from cloudlet.operations.recorded import RecordedState
from components.base.errors import CloudletError
from components.compose import StackSpec, secret_places
from components.compose.folders import role_advice
from components.compose.folders.data_folders import DataFolder, is_release
from components.compose.folders.folder_kinds import is_cache
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.config import LabConfig
from components.storage.folders import git_files, last_deployment
from components.storage.folders.last_deployment import LastDeployment
from components.storage.folders.receipts import Receipts
lazy from cloudlet.program import stack_files


def collect(lab: LabConfig, recorded: RecordedState, root: Path) -> list[str]:
    """Returns a note for each deployed release that lacks ``:ro``, or has files outside git."""
    last = last_deployment.parse(recorded.resources)
    releases = [volume for volume in last.folders if is_release(volume)]
    if not releases:
        return []
    specs = _load(lab, releases, last, root)
    folders = {folder.volume: (spec, folder) for spec in specs for folder in spec.data_folders}
    notes: list[str] = []
    for volume in releases:
        if volume in folders:
            spec, folder = folders[volume]
            notes += secret_places.masked(
                (f"{spec.name}: {note}" for note in _notes(folder)), [spec]
            )
        else:
            notes += _notes_by_receipt(volume, Receipts(root, lab.name))
    return [*map(one_line, notes)]


def _load(
    lab: LabConfig, releases: Sequence[str], last: LastDeployment, root: Path
) -> list[StackSpec]:
    specs: list[StackSpec] = []
    for name, stack in lab.all_stacks.items():
        if stack.files and any(volume.startswith(f"{name}_dir") for volume in releases):
            with suppress(CloudletError, OSError):
                specs.append(stack_files.source_of(lab, stack, root, last).load(builds=True))
    return specs


def _notes(folder: DataFolder) -> Iterator[str]:
    if folder.is_written and not folder.is_chosen:
        yield role_advice.made_read_only(folder)
    if folder.outside_git:
        yield role_advice.without_backup(folder)
    if folder.git_error:
        yield role_advice.unknown_backup(folder.path, folder.git_error)


def _notes_by_receipt(volume: str, receipts: Receipts) -> Iterator[str]:
    """Compares the last `up`'s files with git, for a stack that does not load: it has a mistake,
    or needs variables that only the owner's program knows."""
    receipt = receipts.of_own(volume)
    if not receipt.origin:
        return
    folder = Path(receipt.origin.partition(" ")[2])
    try:
        tracked = git_files.tracked(folder)
    except GitError as error:
        yield role_advice.unknown_backup(volume, str(error))
        return
    # A receipt also lists deleted files and mount points.
    present = [name for name in sorted(receipt.had) if (folder / name).exists()]
    if outside := [name for name in present if name not in tracked and not is_cache(name)]:
        yield role_advice.outside_git(volume, outside)
