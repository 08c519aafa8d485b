"""Finds what `status` must say about released folders. Reads only this computer's files."""

from collections.abc import Iterator
from pathlib import Path

from cloudlet.operations.recorded import RecordedState
from components.compose import secret_places
from components.compose.data_folders import DataFolder, is_release
from components.compose.report import one_line
from components.compose.translation import role_advice
from components.config import LabConfig
from components.moving_in import last_deployment
from components.project.errors import CloudletError


def collect(lab: LabConfig, recorded: RecordedState, root: Path) -> list[str]:
    """Returns a note for each deployed release that lacks ``:ro``, or has files outside git."""
    last = last_deployment.parse(recorded.resources)
    releases = [volume for volume in last.folders if is_release(volume)]
    if not releases:
        return []
    # The loader is slow to import, and `status` needs it for nothing else.
    from cloudlet.program import stack_files  # noqa: PLC0415

    notes: list[str] = []
    for name, stack in lab.all_stacks.items():
        if not stack.files or not any(it.startswith(f"{name}_dir") for it in releases):
            continue
        try:
            spec = stack_files.source_of(lab, stack, root, last).load(builds=True)
        except (CloudletError, OSError):
            notes.append(f"{name}: its files do not load, so its folders are not compared with git")
            continue
        for folder in spec.data_folders:
            if folder.volume in releases:
                lines = [one_line(f"{name}: {line}") for line in _notes(folder)]
                notes += secret_places.masked(lines, [spec])
    return notes


def _notes(folder: DataFolder) -> Iterator[str]:
    if folder.is_written and not folder.is_chosen:
        yield role_advice.made_read_only(folder)
    if folder.outside_git:
        yield role_advice.without_backup(folder)
