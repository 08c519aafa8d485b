"""Decides what `up` does about a stack's folders before its services start. Does no I/O.

The volume's record decides, because the next run may be on a computer with other files and no
Pulumi state. Only the compose file's own choice overrules it.
"""

from collections.abc import Mapping
from dataclasses import dataclass, replace
from enum import Enum, auto

from components.compose.folders.data_folders import DataFolder, FolderRole

from .folder_record import FolderRecord

# Several computers may each have their own version of an imported folder.
_MAX_REPORTED = 8


class VolumeImportState(Enum):
    """The progress of the import into a volume, as ``volume_import.sh facts`` prints it."""

    IMPORTED = "imported"
    FILLED = "filled"
    BEGUN = "begun"
    EMPTY = "empty"
    UNKNOWN = "closed"


class ImportStep(Enum):
    """What `up` does about one folder."""

    NOTHING = auto()
    COPY = auto()
    WARN = auto()  # this computer has files that the volume never got
    CHANGED = auto()  # the folder has changed since its import
    REFUSE = auto()  # the volume lacks files that cannot be copied now
    MIRROR = auto()  # transfer the edits, if there are any
    ADOPT = auto()  # mirror into a volume that was imported


@dataclass(frozen=True, kw_only=True)
class VolumeFacts:
    """What a folder's volume has. ``is_deployed`` is true if a service mounts it."""

    contents: VolumeImportState = VolumeImportState.UNKNOWN
    record: FolderRecord | None = None
    is_deployed: bool = False
    listed: str = ""
    """The checksum of the volume's list of mirrored files; empty without a list."""
    is_kept: bool = False
    """The volume has the file that stops its filler."""
    restore: str = ""
    """A word that changes with each restore of a mirror."""
    imported: int = 0
    """The time of the import; 0 if it is unknown."""
    source: str = ""
    """The fingerprint of this computer's files, for an import."""
    is_source_newer: bool = False
    """For an import without a record: a file on this computer is newer than the import."""
    is_untouched: bool = False
    """For an import without a record: nothing has written to the volume since."""
    error: str = ""
    """Why the volume's phone could not be asked."""


@dataclass(frozen=True, kw_only=True)
class FolderDecision:
    """A folder's ``step``, and the volume's ``record`` after it. With ``stops_filler``, the plan
    has a filler that must leave the volume alone."""

    step: ImportStep
    record: FolderRecord | None
    stops_filler: bool = False


def role_of(folder: DataFolder, facts: VolumeFacts) -> FolderRole | None:
    """Returns the role that counts for the folder."""
    planned = FolderRole.IMPORT if folder.source or folder.is_required else folder.role
    if folder.is_chosen or folder.is_required:
        return planned
    if facts.contents is VolumeImportState.BEGUN:
        return FolderRole.IMPORT
    return _recorded_role(facts) or planned


def decide(folders: Mapping[DataFolder, VolumeFacts]) -> dict[DataFolder, FolderDecision]:
    """Decides for all folders of one stack. The caller copies those with ``COPY`` as one unit, and
    acts on none if one has ``REFUSE``."""
    is_resumed = any(facts.contents is VolumeImportState.BEGUN for facts in folders.values())
    decisions: dict[DataFolder, FolderDecision] = {}
    for folder, facts in folders.items():
        role = role_of(folder, facts)
        if _is_elsewhere(folder, facts):
            step, record = ImportStep.REFUSE, facts.record
        elif facts.contents is VolumeImportState.UNKNOWN:
            is_awaited = folder.needs_transfer and not facts.is_deployed
            step, record = ImportStep.REFUSE if is_awaited else ImportStep.NOTHING, None
        elif role is FolderRole.MIRROR:
            step, record = _mirror(folder, facts)
        elif role is FolderRole.IMPORT:
            step, record = _import(folder, facts, is_resumed=is_resumed)
        else:
            step, record = ImportStep.NOTHING, facts.record
        # Without the folder, a filler has only mount points, and would remove all mirrored files.
        has_archive = folder.role is FolderRole.MIRROR and folder.has_files
        harms = role is (FolderRole.IMPORT if has_archive else FolderRole.MIRROR)
        stops = folder.has_filler and harms and record is not None
        # Only a transfer can tell that the volume has nothing left to protect.
        stops |= role is FolderRole.MIRROR and step is ImportStep.NOTHING and facts.is_kept
        decisions[folder] = FolderDecision(step=step, record=record, stops_filler=stops)
    return decisions


def _is_elsewhere(folder: DataFolder, facts: VolumeFacts) -> bool:
    """Returns whether a new volume expects data that this computer lacks. A git clone may have some
    of the folder's files, but then the folder does not look like data."""
    is_new = facts.contents in (VolumeImportState.EMPTY, VolumeImportState.UNKNOWN)
    has_data = folder.source or (folder.is_chosen and folder.role is not FolderRole.IMPORT)
    return folder.is_expected and is_new and not (has_data or facts.is_deployed or facts.record)


def _recorded_role(facts: VolumeFacts) -> FolderRole | None:
    if facts.record:
        # The first `up` has failed before its filler ran, so nothing is decided yet.
        is_unused = facts.contents is VolumeImportState.EMPTY and not facts.is_deployed
        return None if is_unused and facts.record.role is FolderRole.MIRROR else facts.record.role
    return FolderRole.IMPORT if facts.contents is VolumeImportState.IMPORTED else None


def _mirror(folder: DataFolder, facts: VolumeFacts) -> tuple[ImportStep, FolderRecord | None]:
    if not folder.has_files:
        return ImportStep.NOTHING, facts.record
    record = FolderRecord(role=FolderRole.MIRROR)
    if _recorded_role(facts) is FolderRole.IMPORT:
        return ImportStep.ADOPT, record
    return ImportStep.MIRROR, record


def _import(
    folder: DataFolder, facts: VolumeFacts, *, is_resumed: bool
) -> tuple[ImportStep, FolderRecord | None]:
    fresh = FolderRecord(role=FolderRole.IMPORT, sources=(facts.source,) if facts.source else ())
    if _recorded_role(facts) is FolderRole.IMPORT:
        return _after_import(facts, fresh, is_resumed=is_resumed)
    is_filled = facts.contents in (VolumeImportState.FILLED, VolumeImportState.IMPORTED)
    if is_filled or facts.is_deployed:
        step = ImportStep.WARN if folder.has_files else ImportStep.NOTHING
        return step, fresh if is_filled else facts.record
    if folder.has_files:
        return ImportStep.COPY, fresh
    is_awaited = facts.contents is VolumeImportState.BEGUN or folder.is_required
    return ImportStep.REFUSE if is_awaited else ImportStep.NOTHING, facts.record


def _after_import(
    facts: VolumeFacts, fresh: FolderRecord, *, is_resumed: bool
) -> tuple[ImportStep, FolderRecord]:
    record = facts.record or FolderRecord(
        role=FolderRole.IMPORT, is_pending=is_resumed and facts.is_untouched
    )
    if not facts.source or facts.source in record.sources:
        return ImportStep.NOTHING, replace(record, is_pending=False)
    if record.is_pending and not facts.is_deployed:
        return ImportStep.COPY, fresh
    if facts.record is None and not facts.is_source_newer:
        return ImportStep.NOTHING, fresh
    first, *reported = (*record.sources, facts.source)
    return ImportStep.CHANGED, replace(fresh, sources=(first, *reported[-_MAX_REPORTED:]))
