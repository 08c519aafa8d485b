"""Keeps the files that a mirror replaces or removes, in folders that are named by their time.

``files`` is the path of the volume's own folder on the phone.
"""

from collections.abc import Collection, Iterable, Iterator
from datetime import UTC, datetime, timedelta

from components.remote import shell, streams
from components.remote.ssh import Session

from .on_phone import listing, script_for

SCRIPT = "set_aside_files.sh"
# Between the volume's name and the time, in the name that commands take.
INFIX = ".files-"
DAYS = 30
_TIME = "%Y%m%d-%H%M%S"


def expire(session: Session, files: str, needed: int) -> dict[str, bool]:
    """Deletes old folders, and newer ones while the disk lacks room for ``needed`` bytes. Returns
    for each folder whether it stays."""
    oldest = (datetime.now(UTC) - timedelta(days=DAYS)).strftime(_TIME)
    rows = b"".join(_run(session, "expire", files, oldest, str(needed // 1024))).decode()
    return {name: fate == "stays" for fate, name in map(str.split, rows.splitlines())}


def keep(session: Session, files: str, paths: Iterable[str], taken: Collection[str]) -> str:
    """Keeps the files in a folder whose name is not ``taken``, and returns the name."""
    moment = datetime.now(UTC)
    while (folder := moment.strftime(_TIME)) in taken:
        moment += timedelta(seconds=1)
    b"".join(_run(session, "keep", files, folder, paths=paths))
    return folder


def pack(session: Session, volume: str, folder: str) -> Iterator[bytes]:
    """Yields a folder as a tar."""
    return _run(session, "pack", listing(session, volume, "", 0).folder, folder)


def _run(session: Session, *words: str, paths: Iterable[str] = ()) -> Iterator[bytes]:
    return streams.receive(session, shell.command(*words, root=True), script_for(paths, SCRIPT))
