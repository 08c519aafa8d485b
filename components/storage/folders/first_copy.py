"""Imports the folders of a stack as one unit: no volume changes before all files have arrived."""

from collections.abc import Callable, Mapping
from dataclasses import replace

from components.base.errors import CloudletError
from components.base.sizes import format_size
from components.compose.folders.data_folders import DataFolder, FolderRole
from components.compose.report import one_line
from components.remote.ssh import Host, connect
from components.storage.downgrades import image_records
from components.storage.volumes import replacing

from . import folder_record, source
from .folder_record import FolderRecord
from .progress import CopyProgress
from .source import Source
from .staging import Staging


def copy_all(
    stack: str,
    hosts: Mapping[DataFolder, Host],
    echo: Callable[[str], object],
    show: Callable[[str], object],
) -> dict[DataFolder, FolderRecord]:
    """Copies each folder to its phone. Returns the records to store in place of the pending ones,
    which cover an interruption between two phones. Raises CloudletError."""
    copies = [_FirstCopy(stack, folder, host) for folder, host in hosts.items()]

    def stage() -> None:
        for copy in copies:
            copy.send(echo, show)
        for copy in copies:
            _require_unchanged(copy.survey, _survey_readable(copy.folder))
        for copy in copies:
            copy.finish()

    messages: list[str] = []
    replacing.replace([copy.target for copy in copies], stage, messages.append, resumes=True)
    for line in (
        *messages,
        *(f"copied {copy.where}: {format_size(copy.survey.size)}" for copy in copies),
    ):
        echo(line)
    return {copy.folder: copy.record for copy in copies}


class _FirstCopy:
    """The import of one folder. Creating it begins or resumes the import on the phone."""

    def __init__(self, stack: str, folder: DataFolder, host: Host) -> None:
        self.folder, self.survey, self._host = folder, _survey_readable(folder), host
        self.where = one_line(f"{folder.path} to {folder.volume} on {host.name}")
        self.record = FolderRecord(role=FolderRole.IMPORT, sources=(self.survey.fingerprint,))
        with connect(host) as session:
            self._missing = Staging(session, folder.volume, self.survey).resume()
        size = source.disk_needed(self._missing.values())
        self.target = replacing.VolumeReplacement(
            volume=folder.volume, stack=stack, host=host, size=size
        )

    def send(self, echo: Callable[[str], object], show: Callable[[str], object]) -> None:
        folder, total = self.folder, self.survey.size
        if copied := total - sum(file.size for file in self._missing.values()):
            echo(f"resuming the copy of {self.where}, which has {format_size(copied)}")
        progress = CopyProgress(
            self.target.stack, folder.path, self._host.name, copied, total, show
        )
        with connect(self._host) as session:
            Staging(session, folder.volume, self.survey).send(self._missing, progress.count)

    def finish(self) -> None:
        # The version check has already recorded the images that will start on these files.
        text = image_records.read_text(self._host, self.folder.volume)
        text = folder_record.with_folder(text, replace(self.record, is_pending=True))
        with connect(self._host) as session:
            Staging(session, self.folder.volume, self.survey).finish(text)


def _survey_readable(folder: DataFolder) -> Source:
    survey = source.survey(folder)
    if survey.unreadable:
        raise CloudletError(f"{str(survey.folder / survey.unreadable[0])!r} cannot be read")
    if len(survey.files) < 2:
        raise CloudletError(f"{folder.path!r} has no files any more")
    return survey


def _require_unchanged(before: Source, after: Source) -> None:
    """Raises CloudletError if a file changed during its import, which would corrupt a database."""
    names = before.files.keys() | after.files.keys()
    if different := [name for name in names if before.files.get(name) != after.files.get(name)]:
        raise source.changed(before.folder / max(different))
