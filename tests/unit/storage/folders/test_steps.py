"""Whether the computer or the phone owns a folder's data, and what `up` then does."""

from dataclasses import replace

import pytest

from components.compose.folders.data_folders import DataFolder, FolderRole
from components.storage.folders.folder_record import FolderRecord
from components.storage.folders.steps import ImportStep, VolumeFacts, VolumeImportState, decide

ABSENT = DataFolder(volume="s_dir-data", path="data")
DATA = replace(ABSENT, source="/data")
CODE = replace(ABSENT, role=FolderRole.MIRROR, list_files=dict)
EXPECTED, REQUIRED = replace(ABSENT, is_expected=True), replace(ABSENT, is_required=True)
MIRRORED = FolderRecord(role=FolderRole.MIRROR)


def imported(*sources, **more):
    return FolderRecord(role=FolderRole.IMPORT, sources=sources, **more)


OLD, NEW, PENDING = imported("old"), imported("new"), imported("old", is_pending=True)


def facts(words, record=None, source=""):
    contents, *flags = words.split()
    more = {f"is_{it}": True for it in flags}
    return VolumeFacts(contents=VolumeImportState(contents), record=record, source=source, **more)


def decided(folder, volume, record):
    return decide({folder: facts(volume, record, folder.source and "new")})[folder]


@pytest.mark.parametrize(
    ("folder", "volume", "before", "step", "after"),
    [
        (DATA, "empty", None, "COPY", NEW),
        (DATA, "empty", MIRRORED, "COPY", NEW),
        (DATA, "begun", None, "COPY", NEW),
        (DATA, "filled", None, "WARN", NEW),
        (DATA, "empty deployed", None, "WARN", None),
        (DATA, "imported", NEW, "NOTHING", NEW),
        (DATA, "imported", OLD, "CHANGED", imported("old", "new")),
        (DATA, "empty", OLD, "CHANGED", imported("old", "new")),
        (DATA, "imported", PENDING, "COPY", NEW),
        (DATA, "imported deployed", PENDING, "CHANGED", imported("old", "new")),
        (DATA, "imported untouched", None, "NOTHING", NEW),
        (DATA, "imported source_newer", None, "CHANGED", NEW),
        (DATA, "filled", MIRRORED, "MIRROR", MIRRORED),
        (DATA, "empty deployed", MIRRORED, "MIRROR", MIRRORED),
        (CODE, "empty", None, "MIRROR", MIRRORED),
        (CODE, "imported", PENDING, "NOTHING", OLD),
        (replace(CODE, is_chosen=True), "imported", OLD, "ADOPT", MIRRORED),
        (ABSENT, "filled", MIRRORED, "NOTHING", MIRRORED),
        (REQUIRED, "filled", MIRRORED, "NOTHING", imported()),
    ],
)
def test_a_volumes_data_gives_way_only_if_the_user_chooses_so(folder, volume, before, step, after):
    found = decided(folder, volume, before)
    assert (found.step, found.record, found.stops_filler) == (ImportStep[step], after, False)


@pytest.mark.parametrize(
    ("folder", "volume", "record", "step"),
    [
        (DATA, "closed", None, "REFUSE"),
        (DATA, "closed deployed", None, "NOTHING"),
        (ABSENT, "closed", None, "NOTHING"),
        (ABSENT, "begun", None, "REFUSE"),
        (replace(ABSENT, role=FolderRole.IMPORT), "empty", None, "NOTHING"),
        (REQUIRED, "empty", None, "REFUSE"),
        (EXPECTED, "empty", None, "REFUSE"),
        (EXPECTED, "empty", OLD, "NOTHING"),
        (EXPECTED, "empty deployed", None, "NOTHING"),
        (EXPECTED, "filled", None, "NOTHING"),
        (replace(EXPECTED, role=FolderRole.IMPORT, is_chosen=True), "empty", None, "REFUSE"),
        (replace(CODE, is_expected=True), "empty", None, "REFUSE"),
        (replace(CODE, is_expected=True, is_chosen=True), "empty", None, "MIRROR"),
        (replace(DATA, is_expected=True), "empty", None, "COPY"),
    ],
)
def test_no_service_starts_without_the_data_that_it_awaits(folder, volume, record, step):
    assert decided(folder, volume, record).step is ImportStep[step]


@pytest.mark.parametrize(
    ("volume", "step"), [("imported untouched", "COPY"), ("imported", "NOTHING")]
)
def test_a_resumed_import_copies_again_only_what_no_service_has_written_to(volume, step):
    folders = {DATA: facts(volume, source="new"), replace(DATA, volume="b"): facts("begun")}
    assert decide(folders)[DATA].step is ImportStep[step]


@pytest.mark.parametrize(
    ("folder", "has_filler", "volume", "record", "stops"),
    [
        (CODE, True, "imported", OLD, True),
        (CODE, True, "closed", OLD, False),
        (CODE, True, "filled kept", MIRRORED, False),
        (replace(CODE, list_files=None), True, "filled", MIRRORED, True),
        (DATA, True, "filled", MIRRORED, True),
        (ABSENT, True, "imported kept", OLD, False),
        (ABSENT, False, "filled kept", MIRRORED, True),
    ],
)
def test_a_filler_is_stopped_where_it_would_remove_files(folder, has_filler, volume, record, stops):
    assert decided(replace(folder, has_filler=has_filler), volume, record).stops_filler == stops
