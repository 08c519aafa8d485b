"""Gives a mirrored folder its old code and settings back after a failed rollout."""

import hashlib
import tarfile
from collections.abc import Iterator, Mapping
from dataclasses import replace
from threading import Lock
from typing import Any

from components.base.chunk_reader import ChunkReader
from components.base.errors import CloudletError
from components.base.relative_paths import parents
from components.compose.folders.data_folders import (
    DataFolder,
    FileContent,
    FolderRole,
    MirroredFile,
)
from components.project.hints import hint
from components.remote.scripts import run_script
from components.remote.ssh import Host, Session, connect
from components.run import shared
from components.storage.files import on_phone, set_aside
from components.storage.files.entries import first_names

from .mirror import MirrorEdit, MirrorTransfer
from .staging import SCRIPT
from .unsent_edits import Obstacles, by_obstacle


class _Undone:
    """Several services may fail on one edit."""

    def __init__(self) -> None:
        self.lines: dict[tuple[str, str], str] = {}
        self.mutex = Lock()


def undo(storage: Mapping[str, Any], hosts: Mapping[str, Host]) -> list[str]:
    """Undoes the edits in a rollout's input ``storage``, and returns a line for each."""
    undone, lines = shared(_Undone), list[str]()
    for volume, folder in storage.get("folders", {}).items():
        for phone, edit in folder.get("edits", {}).items():
            with undone.mutex:
                if (volume, phone) not in undone.lines:
                    undone.lines[volume, phone] = _attempt(volume, hosts.get(phone), edit)
            lines.append(undone.lines[volume, phone])
    return [*dict.fromkeys(lines)]


def _attempt(volume: str, host: Host | None, edit: MirrorEdit) -> str:
    try:
        if host is None:
            raise CloudletError("its phone is out of reach")
        with connect(host) as session:
            obstacles = _put_back(session, volume, edit)
    except (CloudletError, OSError, tarfile.TarError) as error:
        return f"{volume} still has its new files: {error}; undo your edit, and run `{hint('up')}`"
    if obstacles:
        kept = "; ".join(
            f"{first_names(paths)}, because {why}" for why, paths in by_obstacle(obstacles).items()
        )
        return (
            f"{volume} still has a part of your edit: it kept {kept}. Correct these files, and "
            f"run `{hint('up')}`"
        )
    return f"{volume} has its old code and settings again"


def _put_back(session: Session, volume: str, edit: MirrorEdit) -> Obstacles:
    """Returns the edited files that stay as they are."""
    files = dict(_old_files(session, volume, edit)) if edit["set_aside"] else {}
    owner = on_phone.listing(session, volume, "", 0).tree[""].owner
    above = {"", *(parent for path in files for parent in parents(path))}
    files |= dict.fromkeys(above, MirroredFile(kind="folder", mode=0o755, owner=owner))
    # The filler has the new files. The next `up` lets it work again.
    run_script(session, SCRIPT, "mark", volume, FolderRole.MIRROR, "yes")
    # As for any writable folder, a file that a service has changed meanwhile stays.
    transfer = MirrorTransfer(
        session, DataFolder(volume=volume, path=""), files, adopts=False, resets_rights=True
    )
    old_list = transfer.comparison.old_list
    others = old_list.keys() - edit["paths"]
    plan = transfer.plan(spared=others)
    plan = replace(plan, new_list={**plan.new_list, **{path: old_list[path] for path in others}})
    transfer.run(plan, lambda _: None, lambda _: lambda _: None)
    return {path: why for path, why in transfer.obstacles(plan).items() if path not in others}


def _old_files(
    session: Session, volume: str, edit: MirrorEdit
) -> Iterator[tuple[str, MirroredFile]]:
    stream, paths = (
        ChunkReader(set_aside.pack(session, volume, edit["set_aside"])),
        {*edit["paths"]},
    )
    with tarfile.open(fileobj=stream, mode="r|", ignore_zeros=True) as archive:
        for member in archive:
            if (path := member.name.removeprefix("./")) not in paths or member.isdir():
                continue
            file = None if member.issym() else archive.extractfile(member)
            data = file.read() if file else b""
            content = FileContent(
                checksum=hashlib.sha256(data).hexdigest(), size=len(data), data=data
            )
            kind, owner = "file" if file else "link", f"{member.uid}:{member.gid}"
            yield (
                path,
                MirroredFile(
                    kind=kind,
                    mode=member.mode & 0o777,
                    owner=owner,
                    link=member.linkname,
                    content=content,
                ),
            )
