"""Streams local files into a staging folder beside their volume, through ``volume_import.sh``.

A journal on the phone lists each file that is synced to disk, so a second run sends only the
remaining files.
"""

import base64
import os
import stat
import tarfile
from collections.abc import Callable, Iterable, Iterator, Mapping
from itertools import chain

from components.base.batching import batches
from components.remote import shell, streams
from components.remote.ssh import PhoneError, Session
from components.remote.tar_stream import TYPES, TarMember, tar_pieces

from .source import Source, SourceFile

SCRIPT = "volume_import.sh"
# An interruption loses at most one batch. A larger file gets its own batch.
BATCH_BYTES = 64 * 1024**2
BATCH_FILES = 2000
_FILES = "files"
_NANOSECONDS = 10**9

Files = Mapping[str, SourceFile]


class Staging:
    """The staging folder for the import of one volume."""

    def __init__(self, session: Session, volume: str, source: Source) -> None:
        self._session, self._volume, self._source = session, volume, source

    def resume(self) -> Files:
        """Deletes incomplete or outdated staged files, and returns the files still to send."""
        files = self._source.files
        journal, present = self._list()
        kept = {name for name in present if name in files and files[name].stamp(name) in journal}
        kept = {name for name in kept if not _is_hard_link(files[name]) or files[name].link in kept}
        folders = {name for name, is_folder in present.items() if is_folder and name in files}
        stale = present.keys() - kept - {name for name in folders if files[name].is_folder}
        stamps = "\n".join(files[name].stamp(name) for name in kept)
        self._run("prune", NAMES=_encoded(stale), STAMPS=stamps)
        return {name: file for name, file in files.items() if name not in kept}

    def send(self, missing: Files, count: Callable[[int], None]) -> None:
        script = shell.script(SCRIPT)
        line = shell.command_for_data(script, "put", self._volume)
        # Folders come last, because each new file changes its folder's time.
        ordered = dict(
            sorted(missing.items(), key=lambda name_and_file: name_and_file[1].is_folder)
        )
        for batch in batches(ordered, BATCH_BYTES, BATCH_FILES):
            members = (self._member(name, file, count) for name, file in batch.items())
            pieces = tar_pieces(chain(members, [_stamps(batch)]))
            streams.send(self._session, line, chain([script.encode()], pieces))

    def finish(self, record: str) -> None:
        """Checks that all files arrived, and stages them with the volume's new ``record``."""
        files = self._source.files
        if different := self._list()[1].keys() ^ (files.keys() - {""}):
            raise PhoneError(f"{self._session.host.name}: {min(different)!r} did not arrive")
        links: dict[str, list[str]] = {}
        for name, file in files.items():
            if stat.S_ISLNK(file.mode):
                links.setdefault(f"{file.uid}:{file.gid}", []).append(name)
        for owner, names in links.items():
            self._run("own_links", owner, NAMES=_encoded(names))
        self._run("finish", RECORD=record)

    def _list(self) -> tuple[set[str], dict[str, bool]]:
        """Returns the phone's journal of uploaded files, and which staged paths are folders."""
        journal, folders, others = self._run("list").split("\0\0")
        present = {
            name.removeprefix(f"{_FILES}/"): is_folder
            for names, is_folder in ((folders, True), (others, False))
            for name in names.split("\0")
            if name.startswith(f"{_FILES}/")
        }
        return {*journal.split()}, present

    def _member(self, name: str, file: SourceFile, count: Callable[[int], None]) -> TarMember:
        def content() -> Iterator[bytes]:
            for piece in self._source.read(name):
                yield piece
                count(len(piece))

        header = tarfile.TarInfo(f"{_FILES}/{name}")
        header.type, header.linkname = TYPES[stat.S_IFMT(file.mode)], file.link
        if _is_hard_link(file):
            header.type, header.linkname = tarfile.LNKTYPE, f"{_FILES}/{file.link}"
        header.mode, header.uid, header.gid = stat.S_IMODE(file.mode), file.uid, file.gid
        header.size, header.mtime = file.size, max(0, file.modified // _NANOSECONDS)
        return header, content() if file.size else ()

    def _run(self, task: str, *arguments: str, **settings: str) -> str:
        line = shell.command(task, self._volume, *arguments, root=True)
        printed = streams.receive(self._session, line, shell.script(SCRIPT, settings))
        return os.fsdecode(b"".join(printed))


def _is_hard_link(file: SourceFile) -> bool:
    return stat.S_ISREG(file.mode) and bool(file.link)


def _stamps(batch: Files) -> TarMember:
    """Returns lines that add ``batch`` to the phone's list of received files, without folders."""
    text = "".join(f"{file.stamp(name)}\n" for name, file in batch.items() if not file.is_folder)
    header = tarfile.TarInfo("batch")
    header.size, header.uid, header.gid = len(text), 0, 0
    return header, [text.encode()]


def _encoded(names: Iterable[str]) -> str:
    listed = b"".join(os.fsencode(f"{_FILES}/{name}") + b"\0" for name in sorted(names))
    return base64.b64encode(listed).decode()
