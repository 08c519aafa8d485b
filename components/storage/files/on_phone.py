"""The phone's side of `cp`: lists, reads and writes a volume's files with ``volume_cp.sh``."""

import base64
import io
import os
import re
import stat
import tarfile
import time
from collections.abc import Callable, Generator, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from functools import partial
from itertools import batched, chain

from components.base.chunk_reader import ChunkReader
from components.base.relative_paths import parents
from components.remote import shell, streams
from components.remote.ssh import PhoneError, Session
from components.remote.tar_stream import TYPES, TarMember, tar_pieces

from .entries import PIECE, FileEntry, Tree, shown

SCRIPT = "volume_cp.sh"
# No path on Linux has more levels than this.
ALL_LEVELS = 4096
# The folders of the tar that `put` reads.
NEW, CHANGED = "new", "changed"
# Limits the list of names in the phone's shell.
_MOST_NAMES = 10_000
# How getfattr and setfattr write a byte of a name.
_ESCAPE = re.compile(rb"\\([0-7]{3}|\\)")
# A tar member: its name below one of these folders, its metadata, and its content.
Member = tuple[str, FileEntry, Iterable[bytes]]


@dataclass(frozen=True, kw_only=True)
class VolumeListing:
    """The files of the volume at ``folder``, with its disk's free space and block size in bytes."""

    folder: str
    free: int
    block: int
    tree: Tree

    @property
    def staged(self) -> str:
        """The path of the staging folder in which the volume's new contents are prepared."""
        return f"{self.folder.rpartition('/')[0]}/cloudlet.new"


def listing(session: Session, volume: str, path: str, levels: int = ALL_LEVELS) -> VolumeListing:
    """Lists the parent folders of ``path``, and the entries at most ``levels`` below it. ``volume``
    may also be the absolute path of a folder on the phone."""
    steps = [".", *(f"./{step}" for step in (*parents(path), path) if step)]
    line = shell.command("list", volume, str(levels), *steps, root=True)
    printed = os.fsdecode(b"".join(streams.receive(session, line, shell.script(SCRIPT))))
    folder, room, records, *links = printed.split("\0")
    targets = dict(zip(links[::2], links[1::2], strict=False))
    tree: dict[str, FileEntry] = {}
    for record in records.split("//\n")[:-1]:
        mode, size, modified, owner, origin = record.split(" ", 4)
        name = "" if origin == "." else origin.removeprefix("./")
        above = tree.get(name.rpartition("/")[0])
        if name and (not above or not above.is_folder or {"", ".", ".."} & {*name.split("/")}):
            raise PhoneError(
                f"{session.host.name}: the folder of {shown(name)} changed; run the command again"
            )
        tree[name] = FileEntry(
            origin=origin,
            mode=int(mode, 16),
            size=int(size) if stat.S_ISREG(int(mode, 16)) else 0,
            modified=unwrap_time(int(modified)),
            owner=owner,
            link=targets.get(origin, "").removesuffix("\n"),
        )
    blocks, block = map(int, room.split())
    return VolumeListing(folder=folder, free=blocks * block, block=block, tree=tree)


def with_acls(session: Session, folder: str, entries: Tree) -> dict[str, FileEntry]:
    """Adds the POSIX ACLs to entries of the listing of ``folder``."""
    line, acls = shell.command("acls", folder, root=True), dict[str, dict[str, bytes]]()
    origins = (entry.origin for entry in entries.values() if not entry.is_link)
    for batch in batched(origins, _MOST_NAMES, strict=False):
        printed = b"".join(streams.receive(session, line, script_for(batch)))
        for record in filter(None, printed.split(b"\n\n")):
            name, *rows = record.removeprefix(b"# file: ").split(b"\n")
            name = _ESCAPE.sub(
                lambda code: code[1] if code[1] == b"\\" else bytes([int(code[1], 8)]), name
            )
            pairs = (row.decode().split("=0x") for row in rows)
            acls[os.fsdecode(name)] = {key: bytes.fromhex(value) for key, value in pairs}
    return {
        path: replace(entry, acls=acls[entry.origin]) if entry.origin in acls else entry
        for path, entry in entries.items()
    }


def members(
    batch: Iterable[str],
    present: Tree,
    describe: Callable[[str], tuple[FileEntry, Iterable[bytes]]],
) -> Iterator[Member]:
    """Yields the tar members for the paths of one batch, each after its folders."""
    named: set[str] = set()
    for last in batch:
        part = CHANGED if last in present else NEW
        for path in (*parents(last), last):
            if (name := f"{part}/{path}") not in named:
                named.add(name)
                yield name, *describe(path)


def put(
    session: Session,
    folder: str,
    batches: Iterable[Iterable[Member]],
    link_owner: str,
) -> None:
    """Uploads batches of files. A batch enters the volume only when it has arrived completely.

    The next batch is sent while the phone writes the previous one, so the wifi is never idle.
    """
    script = shell.script(SCRIPT)
    line = shell.command_for_data(script, "put", folder, link_owner)
    with ExitStack() as batch_before:

        def completed(batch: Iterable[Member]) -> Iterator[Member]:
            acls = bytearray()
            for member in batch:
                acls += _acl_record(*member[:2])
                yield member
            if acls:
                yield "acls", FileEntry(mode=stat.S_IFREG | 0o600, size=len(acls)), [bytes(acls)]
            # Two batches may bring the same new folder, so one must enter the volume first.
            batch_before.close()
            yield "complete", FileEntry(mode=stat.S_IFREG), ()

        for batch in batches:
            pieces = chain([script.encode()], tar_pieces(for_tar(completed(batch))))
            batch_before.enter_context(streams.sent(session, line, pieces))


def overwrite(session: Session, folder: str, stage: Callable[[str], None]) -> None:
    """Replaces files in a volume's ``folder`` by those that ``stage`` puts into the folder that it
    gets. Whatever interrupts this, a service finds all old files or all new ones."""
    staged = _run(session, "begin_overwrite", folder).removesuffix("\n")
    stage(staged)
    _run(session, "overwrite", folder, staged)


def drop_overwrites(session: Session, folder: str) -> int:
    """Deletes what an interrupted :func:`overwrite` has staged. Returns the disk's free bytes."""
    blocks, block = map(int, _run(session, "drop_overwrites", folder).split())
    return blocks * block


def _run(session: Session, *words: str) -> str:
    line = shell.command(*words, root=True)
    return os.fsdecode(b"".join(streams.receive(session, line, shell.script(SCRIPT))))


def _acl_record(name: str, entry: FileEntry) -> bytes:
    """Returns the entry's lines for `setfattr --restore`."""
    if not entry.acls:
        return b""
    escaped = "".join(f"\\{byte:03o}" for byte in os.fsencode(name))
    rows = "".join(f"{key}=0x{value.hex()}\n" for key, value in entry.acls.items())
    return f"# file: {escaped}\n{rows}\n".encode()


def remove(session: Session, folder: str, paths: Iterable[str]) -> None:
    """Deletes these paths below ``folder``, with all that is inside them."""
    line = shell.command("remove", folder, root=True)
    b"".join(streams.receive(session, line, script_for(paths)))


def checksums(session: Session, folder: str, paths: Sequence[str]) -> dict[str, tuple[str, bool]]:
    """Returns each file's SHA-256, and whether it is a SQLite database."""
    line = shell.command("checksums", folder, root=True)
    printed = b"".join(streams.receive(session, line, script_for(paths))).decode()
    rows = (row.split() for row in printed.splitlines())
    return {path: (row[0], row[1] == "sqlite") for path, row in zip(paths, rows, strict=True)}


def set_rights(session: Session, folder: str, paths: Iterable[str], owner: str, mode: int) -> None:
    """Sets the owner and mode of these folders below ``folder``; "" is ``folder`` itself."""
    line = shell.command("set_rights", folder, owner, f"{mode:o}", root=True)
    b"".join(streams.receive(session, line, script_for(f"/{path}" for path in paths)))


def set_times(session: Session, folder: str, times: Mapping[str, int]) -> None:
    """Sets the modification times of these folders below ``folder``."""
    line = shell.command("set_times", folder, root=True)
    names = (f"{modified}/{path}" for path, modified in times.items())
    b"".join(streams.receive(session, line, script_for(names)))


def script_for(names: Iterable[str], script: str = SCRIPT) -> str:
    """Returns the text of a script with ``names`` in its setting NAMES."""
    encoded = base64.b64encode(b"".join(os.fsencode(name) + b"\0" for name in names))
    return shell.script(script, {"NAMES": encoded.decode()})


def for_tar(files: Iterable[Member]) -> Iterator[TarMember]:
    """Gives each file its tar header."""
    for name, entry, pieces in files:
        header = tarfile.TarInfo(name)
        header.type, header.linkname = TYPES[stat.S_IFMT(entry.mode)], entry.link
        header.size, header.mtime, header.mode = entry.size, entry.modified, entry.copied_mode
        header.uid, header.gid = map(int, entry.owner.split(":"))
        yield header, pieces


def get(
    session: Session,
    folder: str,
    files: Tree,
    read_again: Callable[[str], Iterable[bytes]],
    *,
    is_first_pass: bool = False,
) -> Generator[tuple[str, FileEntry, Iterable[bytes]]]:
    """Downloads ``files`` from a phone as a tar stream, and yields each path, entry and content.

    The tar's names are untrusted. A hard link has no content in the tar, so ``read_again`` is
    called to read the already downloaded file that it links to. A first pass skips a file that
    has gone, and may yield one that is torn.
    """
    awaited = {entry.origin: path for path, entry in files.items()}
    arrived: dict[str, str] = {}
    line, script = shell.command("get", folder, root=True), script_for(awaited)
    if is_first_pass:
        script = shell.assignments({"IS_FIRST_PASS": "yes"}) + script
    changed = f"{session.host.name}: a file changed during the copy"
    with closing(streams.receive(session, line, script)) as pieces:
        try:
            # tarfile copies its whole buffer at each read, so the large one is outside of it.
            buffered = io.BufferedReader(ChunkReader(pieces), PIECE)
            with tarfile.open(fileobj=buffered, mode="r|", ignore_zeros=True) as archive:
                for member in archive:
                    path = awaited.pop(member.name, None)
                    if path and member.islnk() and member.linkname in arrived:
                        content = read_again(arrived[member.linkname])
                    elif path and member.isreg() and (file := archive.extractfile(member)):
                        content = iter(partial(file.read, PIECE), b"")
                    elif path and is_first_pass:
                        continue
                    else:
                        raise PhoneError(changed)
                    yield path, replace(files[path], modified=int(member.mtime)), content
                    arrived[member.name] = path
        except tarfile.TarError:
            raise PhoneError(changed) from None
    if awaited and not is_first_pass:
        raise PhoneError(changed)


def unwrap_time(printed: int) -> int:
    """Returns the modification time that ``stat`` printed. Corrects times after January 2038, which
    BusyBox on a 32-bit phone prints as negative numbers."""
    unwrapped = printed + 2**32
    return unwrapped if printed < 0 and 2**31 <= unwrapped <= time.time() else printed
