"""Decides which files a mirror leaves alone although its folder differs. Does no I/O."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from components.compose.folders import absent_files
from components.compose.folders.data_folders import DataFolder, MirroredFile, Versions
from components.project.hints import copy_hint, hint
from components.storage.files.entries import first_names, shown

from .mirror_plan import Comparison

# After a volume's name, it makes `cp` fetch only the kept files.
SUFFIX = ".kept"


class KeptBecause(StrEnum):
    """Why a file stays as it is. Receipts store these values."""

    ABSENT = "absent"
    MANY = "many"
    RESTORED = "restored"
    WRITTEN = "written"


Kept = Mapping[str, KeptBecause]
_WHICH = {
    KeptBecause.ABSENT: "that {} lacks on this computer",
    KeptBecause.MANY: "that {} no longer has",
    KeptBecause.RESTORED: "from a restore, unlike those in {}",
    KeptBecause.WRITTEN: "written since the copy from {}",
}


@dataclass(frozen=True, kw_only=True)
class Receipt:
    """What a computer knows of its last transfer into a volume."""

    had: Versions = field(default_factory=dict[str, Sequence[str]])
    """The checksums of the files that it has had since the volume's last ``restore``."""
    removed: Versions = field(default_factory=dict[str, Sequence[str]])
    """Likewise, those that the transfer has removed."""
    restore: str = ""
    kept: Kept = field(default_factory=dict[str, KeptBecause])
    unsent: Mapping[str, str] = frozendict()
    """The edits that a service's own change has kept out: each path's file on this computer."""
    done: str = ""
    """The transfer's fingerprint; empty if it has not ended."""
    origin: str = ""


def versions(files: Mapping[str, MirroredFile]) -> dict[str, list[str]]:
    """Returns the files as a receipt has them."""
    return {path: [file.checksum] for path, file in files.items() if file.kind != "folder"}


def of_missing(comparison: Comparison, had: Versions) -> dict[str, KeptBecause]:
    """Returns which of the files that the folder lacks may not be removed unasked."""
    sizes = {path: comparison.present[path].size for path in comparison.dropped()}
    foreign, many = absent_files.to_keep(sizes, comparison.old_list, comparison.wanted, had)
    return dict.fromkeys(foreign, KeptBecause.ABSENT) | dict.fromkeys(many, KeptBecause.MANY)


def of_unedited(
    now: Versions, last: Receipt, restore: str, *, is_edited: bool
) -> dict[str, KeptBecause]:
    """Returns the files whose version in the volume counts until the user edits them again.

    A restore onto a blank phone is no rollback: there, the folder's newer files are welcome.
    """
    before = last.had or ({} if is_edited else now)
    same = [path for path, (checksum,) in now.items() if checksum in before.get(path, ())]
    if restore != last.restore and restore.startswith("rollback"):
        return dict.fromkeys(same, KeptBecause.RESTORED)
    lasting = (KeptBecause.RESTORED, KeptBecause.WRITTEN)
    return {path: last.kept[path] for path in same if last.kept.get(path) in lasting}


def of_read_only_databases(comparison: Comparison, had: Versions) -> Kept:
    """Returns the SQLite files of a read-only mirror that the user has not edited. If the volume's
    file differs, a service has written rows into it before its mount got ``:ro``."""
    kept: dict[str, KeptBecause] = {}
    for path, file in comparison.wanted.items():
        if not file.content.is_sqlite or comparison.old_list.get(path) != {file.checksum}:
            continue
        # A filler lists an edited database without replacing it, so only the receipt shows that.
        is_edited = any(checksum != file.checksum for checksum in had.get(path, ()))
        if not is_edited:
            kept[path] = KeptBecause.WRITTEN
    return kept


def written_since(comparison: Comparison, imported: int, source: Mapping[str, int]) -> Kept:
    """Returns the volume's files that are newer than their import, or than their ``source``."""
    return {
        path: KeptBecause.WRITTEN
        for path, file in comparison.present.items()
        if path in source and not file.is_folder and file.modified > min(imported - 1, source[path])
    }


def forecast(folder: DataFolder, last: Receipt, now: Versions) -> str:
    """Counts for the plan what this computer has changed in a folder; empty if nothing."""
    start = f"{folder.volume}: {shown(folder.path)} has {_count(now)}"
    counts = {
        "new": len(now.keys() - last.had.keys()),
        "changed": sum(path in last.had and last.had[path] != now[path] for path in now),
        "deleted": len(last.had.keys() - now.keys()),
        "kept on the phone": sum(why is not KeptBecause.MANY for why in last.kept.values()),
    }
    words = ", ".join(f"{count} {what}" for what, count in counts.items() if count)
    if words and last.had:
        return f"{start}; {words}"
    return f"{start}; `up` removes none" if folder.is_edited else ""


def question(folder: DataFolder, files: Kept) -> str:
    """Returns the question whether these files may be removed or replaced."""
    return (
        f"{folder.volume} would lose {' and '.join(_groups(folder, files))}. If a disk is not "
        f"mounted, or you want these files, answer no; `{_fetch_hint(folder)}` fetches them"
    )


def warning(folder: DataFolder, kept: Kept) -> str:
    """Names the kept files, and the commands that fetch and remove them."""
    return (
        f"{folder.volume} keeps {' and '.join(_groups(folder, kept))}. "
        f"`{_fetch_hint(folder)}` fetches them, and "
        f"`{hint('up', prune=folder.volume)}` removes them"
    )


def _fetch_hint(folder: DataFolder) -> str:
    target = folder.place.rpartition("/")[0] if folder.is_file else folder.place
    return copy_hint(f"{folder.volume}{SUFFIX}:/", target)


def _count(files: Collection[str]) -> str:
    return f"{len(files)} file{'s' * (len(files) != 1)}"


def _groups(folder: DataFolder, kept: Kept) -> Iterator[str]:
    for why, which in _WHICH.items():
        if paths := sorted(path for path in kept if kept[path] is why):
            yield f"{_count(paths)} {which.format(shown(folder.path))} ({first_names(paths)})"
