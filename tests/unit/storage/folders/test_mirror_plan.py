"""Which files a mirror sends, removes and keeps. A file's text stands for its checksum."""

from dataclasses import replace

import pytest

from components.compose.folders.absent_files import MAX_UNASKED_BYTES, MAX_UNASKED_FILES
from components.compose.folders.data_folders import FileContent, MirroredFile
from components.storage.files import databases
from components.storage.folders import kept_files
from components.storage.folders.kept_files import KeptBecause, Receipt
from components.storage.folders.mirror_plan import (
    UNFINISHED,
    Comparison,
    dump_list,
    entry_of,
    parse_list,
)


def files(words, size=1):
    """Parses `folder/ file=text`. A text with `sql` is a SQLite database."""
    found = {}
    for path, _, text in (it.partition("=") for it in words.split()):
        content = FileContent(checksum=text, size=size, is_sqlite="sql" in text)
        kind = "file" if text else "folder"
        found[path.rstrip("/")] = MirroredFile(kind=kind, mode=0o644, owner="0:0", content=content)
    return found


def tree(words, size=1, modified=0):
    return {path: entry_of(it, modified) for path, it in files(words, size).items()}


def versions(words):
    return kept_files.versions(files(words))


def compare(folder, volume, listed, size=1, **more):
    old_list = parse_list(dump_list(versions(listed)))
    facts = {"wanted": files(folder), "present": tree(volume, size), "is_writable": True}
    return Comparison(old_list=old_list, **facts | more)


def planned(folder, volume, listed, spared=(), forced=(), **more):
    comparison = compare(folder, volume, listed, **more)
    actual = {path: files(volume)[path].content for path in comparison.suspects()}
    return comparison.plan(actual, spared, forced)


READ_ONLY, ADOPTS = {"is_writable": False}, {"adopts": True}
REPLACED, REMOVED = {"sent": "a", "set_aside": "a"}, {"removed": "a", "set_aside": "a"}
# The folder, the volume, what cloudlet has written there, more facts, and the plan.
CASES = {
    "unchanged": ("d/ a=1", "d/ a=1", "a=1", {}, {}),
    "new": ("d/ d/a=1", "", "", {}, {"sent": "d d/a"}),
    "edited": ("a=2", "a=1", "a=1", {}, REPLACED),
    "deleted": ("", "a=1", "a=1", {}, REMOVED),
    "uploaded": ("", "d/ a=1", "", {}, {}),
    "not listed": ("", "a=1", "", READ_ONLY, {}),
    "edited by the service": ("a=1", "a=3", "a=1", {}, {}),
    "edited by both": ("a=2", "a=3", "a=1", {}, {"kept": "a"}),
    "edited alike": ("a=2", "a=2", "a=1", {}, {}),
    "folder of the service for a deleted file": ("", "a/ a/upload=1", "a=1", READ_ONLY, {}),
    "created by both": ("a=2", "a=3", "", {}, {"kept": "a"}),
    "deleted after the service's edit": ("", "a=3", "a=1", {"spared": ["a"]}, {}),
    "deleted by the service": ("a=1", "", "a=1", {}, {}),
    "lost": ("a=1", "", "a=1", READ_ONLY, {"sent": "a"}),
    "no service writes": ("a=2", "a=3", "a=1", READ_ONLY, REPLACED),
    "forced": ("a=2", "a=3", "a=1", {"forced": ["a"]}, REPLACED),
    "spared edit": ("a=2", "a=1", "a=1", {"spared": ["a"]}, {"spared": "a"}),
    "spared deletion": ("", "a=1", "a=1", {"spared": ["a"]}, {"spared": "a"}),
    "adopted": ("a=2", "a=3 upload=1", "a=2", ADOPTS, REPLACED),
    "adopted as a whole": ("", "a=1 .cloudlet-keep=1", "", ADOPTS | READ_ONLY, REMOVED),
    "emptied folder": (
        "e/",
        "e/ d/ d/a=1",
        "d/a=1",
        READ_ONLY,
        {"removed": "d", "set_aside": "d/a"},
    ),
    "folder with a foreign file": ("", "d/ d/a=1", "", READ_ONLY, {}),
    "file for a folder": ("a=1", "a/", "a=1", {}, {"sent": "a", "blocking": "a"}),
    "file for a folder of uploads": ("a=1", "a/ a/b=1", "", {}, {"kept": "a"}),
    "folder for a file": ("a/", "a=1", "a=1", {}, REPLACED | {"blocking": "a"}),
    "folder for an upload": ("a/ a/b=1", "a=3", "", {}, {"kept": "a"}),
    "live database": ("a=2", "a=sql", "a=sql", {}, {"kept": "a"}),
    "adopted database": ("a=2", "a=sql", "a=1", ADOPTS, {"kept": "a"}),
    "journal": ("a=2 a-wal=2", "a=1", "a=1", {}, {"kept": "a a-wal"}),
    "read-only database": ("a=sql2", "a=sql1", "a=sql1", READ_ONLY, REPLACED),
    "database after a filler": (
        "a=sql2",
        "a=sql1",
        "a=sql2",
        READ_ONLY | {"has_filler": True},
        REPLACED,
    ),
    "deleted database": ("", "x.rdb=1 a=1", "x.rdb=1 a=1", {}, {"kept": "a x.rdb"}),
    "deleted beside SQLite": ("x=sql", "x=sql a=1", "x=sql a=1", {}, {"kept": "a"}),
    "deleted beside Redis": ("x.rdb=1", "x.rdb=1 a=1", "x.rdb=1 a=1", {}, {"kept": "a"}),
}


@pytest.mark.parametrize("case", CASES)
def test_a_mirror_changes_only_its_own_files_and_sets_the_old_ones_aside(case):
    *sides, more, expected = CASES[case]
    plan = vars(planned(*sides, **more))
    assert {key: " ".join(it) for key, it in plan.items() if it and key != "new_list"} == expected


@pytest.mark.parametrize(
    ("case", "listed"),
    [
        ("new", "d/a=1"),
        ("edited", "a=2"),
        ("edited by both", "a=2"),
        ("deleted", ""),
        ("spared edit", "a=1"),
        ("spared deletion", "a=1"),
        ("deleted beside SQLite", "x=sql a=1"),
        ("folder for an upload", f"a/b={UNFINISHED}"),
    ],
)
def test_the_next_run_knows_what_is_still_to_do(case, listed):
    *sides, more, _ = CASES[case]
    assert dump_list(planned(*sides, **more).new_list) == dump_list(versions(listed))


@pytest.mark.parametrize(
    ("mode", "is_writable", "sent"),
    [(0o600, False, ["a"]), (0o644, False, []), (0o600, True, []), (0o755, True, ["a"])],
)
def test_a_service_keeps_its_modes_unless_a_file_becomes_executable(mode, is_writable, sent):
    wanted = {"a": replace(files("a=1")["a"], mode=mode)}
    assert planned("", "a=1", "a=1", wanted=wanted, is_writable=is_writable).sent == sent


@pytest.mark.parametrize("had", ["", "a=older"])
def test_a_file_that_this_computer_never_had_is_not_deleted(had):
    comparison = compare("", "a=1", "a=1")
    assert kept_files.of_missing(comparison, versions(had)) == {"a": KeptBecause.ABSENT}


@pytest.mark.parametrize(
    ("count", "size", "added", "kept"),
    [
        (MAX_UNASKED_FILES, 1, "", 0),
        (MAX_UNASKED_FILES + 1, 1, "", MAX_UNASKED_FILES + 1),
        (2, MAX_UNASKED_BYTES // 2, "", 0),
        (2, MAX_UNASKED_BYTES // 2 + 1, "", 2),
        (1, MAX_UNASKED_BYTES + 1, "renamed=0", 0),
    ],
)
def test_a_large_deletion_needs_consent(count, size, added, kept):
    old = " ".join(f"{it}={it}" for it in range(count))
    found = kept_files.of_missing(compare(added, old, old, size), versions(old))
    assert [*found.values()] == [KeptBecause.MANY] * kept


@pytest.mark.parametrize(
    ("had", "restore", "is_edited", "kept"),
    [
        ("a=1 b=1", "rollback-2", True, "a"),
        ("a=1 b=1", "rollback-1", True, ""),
        ("a=1 b=1", "blank-2", True, ""),
        ("", "rollback-2", False, "ab"),
        ("", "rollback-2", True, ""),
    ],
)
def test_up_does_not_undo_a_rollback_for_unedited_files(had, restore, is_edited, kept):
    last = Receipt(had=versions(had), restore="rollback-1")
    found = kept_files.of_unedited(versions("a=1 b=2"), last, restore, is_edited=is_edited)
    assert found == dict.fromkeys(kept, KeptBecause.RESTORED)


@pytest.mark.parametrize("why", [KeptBecause.RESTORED, KeptBecause.WRITTEN])
def test_the_volumes_version_counts_until_the_next_edit(why):
    last = Receipt(had=versions("a=1 b=1 c=1"), kept={"a": why, "b": why, "c": KeptBecause.MANY})
    assert kept_files.of_unedited(versions("a=1 b=2 c=1"), last, "", is_edited=True) == {"a": why}


@pytest.mark.parametrize(("imported", "source", "kept"), [(5, 9, ["a"]), (9, 4, ["a"]), (6, 5, [])])
def test_a_file_that_was_written_since_its_import_stays(imported, source, kept):
    comparison = compare("", "", "", present=tree("a=1 d/ upload=1", modified=5))
    assert [*kept_files.written_since(comparison, imported, {"a": source, "d": source})] == kept


@pytest.mark.parametrize(
    ("folder", "volume", "sent", "replaced"),
    [
        ("d/ibdata1=1 d/a=1", "d/ibdata1=1 d/b=1 db=1", "d/a", "d/ibdata1 d/a d/b"),
        ("/ ibdata1=1 a=1", "/ ibdata1=1 b=1", "a", "ibdata1 a b"),
        ("ibdata1=1 a=1", "ibdata1=1 b=1", "", ""),
        ("ibdata1=1 a=1", "photo=1", "a", ""),
        ("ibdata1=1", "ibdata1=1 b=1", "ibdata1", ""),
        ("a=1 b=1", "a=1 photo=1", "a", ""),
        ("a=1", "a-wal=1 a-shm=1 a-journal/", "a", "a a-wal a-shm"),
        ("a=1 a-wal=1", "", "a", ""),
        ("a/", "a-wal=1", "a", ""),
        ("a.rdb=1", "a.rdb=1", "a.rdb", "a.rdb"),
        ("sql=1", "sql=1", "sql", "sql"),
    ],
)
def test_a_database_is_replaced_as_a_whole_and_nothing_beside_it(folder, volume, sent, replaced):
    found = databases.replaced_paths(
        tree(folder), tree(volume), sent.split(), lambda _: "sql" in folder
    )
    assert found == {*replaced.split()}
