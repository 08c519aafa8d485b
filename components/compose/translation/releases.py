"""Deploys a read-only folder of code or settings like a config: in versions, and to every phone.

Each version is a subfolder of the volume, which a task mounts as its subpath. So Swarm's rollback
brings the old files back. Each version also has its own filler, which Pulumi deletes only after a
successful `up`. So a phone that joins after a rollback gets the old version, too.
"""

import gzip
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property

from components.compose.data_folders import (
    RELEASE_LABEL,
    RELEASE_SUFFIX,
    ROLE,
    DataFolder,
    FolderRole,
    MirroredFile,
    Versions,
)
from components.compose.files import LARGEST
from components.compose.model import Placement, Service, with_defaults
from components.compose.yaml_text import Value

from . import absent_files, filler, mirrored
from .absent_files import Files
from .disk import Disk, DiskEntry
from .draft import Draft
from .folder_facts import PathUse
from .folder_roles import FolderFacts, suits_release
from .imports import shown
from .nodes import Keys, append, mapping, node_like
from .packing import MAX_FILES, RELEASE_CONFIGS, PackError, UnfitError, pack, unpack

_RELEASED = "read-only folders that roll back with their services, and pin none to a phone"
_GUESSED = f"{_RELEASED}; if a service writes into one, add :rw to its mount"
_NONE_ABSENT: tuple[Files, Versions] = {}, {}


@dataclass(frozen=True, kw_only=True)
class Release:
    """A mounted folder that may belong to the release. ``top`` is the folder itself, ``files``
    include mount points, and ``is_writable`` is true if a mount must stay writable."""

    draft: Draft
    disk: Disk
    path: str
    key: str
    facts: FolderFacts
    uses: Sequence[PathUse]
    top: DiskEntry | None
    files: Files
    is_writable: bool

    @cached_property
    def entries(self) -> Files:
        top = self.top if self.facts.has_files else None
        return {**self.files, ".": top} if top and top.sent_mode != top.usual_mode else self.files

    def mount(self, stack: Collection[FolderFacts]) -> bool:
        """Mounts a version of the folder if it suits, and returns whether. Raises PackError."""
        facts, is_chosen = self.facts, self.facts.chosen is FolderRole.RELEASE
        if is_chosen and self.is_writable:
            raise PackError("is a release, which no service may write; add :ro to all its mounts")
        # `review.py` refuses a large folder with the lab's own keys.
        is_large = len(self.files) > MAX_FILES or (not facts.fits and "Pulumi.yaml" in self.files)
        if not (self.is_writable or is_large or self._is_same_mirror()):
            with suppress(UnfitError):
                if suits_release(facts, stack):
                    self._add()
                    return True
        if is_chosen:
            raise PackError(f"is too large for {ROLE}: release; mount its large files separately")
        return False

    def _is_same_mirror(self) -> bool:
        """Whether a read-only mirror is unedited, so that its services must not restart."""
        facts, known = self.facts, self.facts.known
        if known.role is not FolderRole.MIRROR or facts.chosen or not known.is_complete:
            return False
        if known.is_written or facts.is_written:
            return False
        if facts.fits:
            content = gzip.decompress(pack(self.disk, self.entries))
        else:
            content = mirrored.fingerprint(self._list_files())
        return known.mark == filler.mark_of(self.key, content)

    @cached_property
    def _users(self) -> list[Keys]:
        return [use.service for use in self.uses]

    @cached_property
    def _folder(self) -> DataFolder:
        known = self.facts.known
        return DataFolder(
            volume=f"{self.draft.stack}_{self.key}{RELEASE_SUFFIX}",
            path=shown(self.path),
            place=self.disk.absolute(self.path),
            is_written=self.facts.is_written,
            user=filler.numeric_user(self._users),
            role=FolderRole.RELEASE,
            is_chosen=self.facts.chosen is not None,
            last_mark=known.mark if known.role is FolderRole.RELEASE else "",
            has_filler=True,
            list_files=self._list_files if self.facts.has_files else None,
        )

    def _list_files(self) -> Mapping[str, MirroredFile]:
        whole = {**self.files, **({".": self.top} if self.top else {})}
        # The mirror's name finds its cached checksums.
        folder = replace(self._folder, volume=f"{self.draft.stack}_{self.key}")
        return mirrored.describe(self.disk, folder, whole.copy, filler.owner(self._users))

    def _absent(self) -> tuple[Files, Versions]:
        deployed = unpack(self.facts.known.archive())
        if not self.facts.has_files:
            return deployed, {}
        files = self._list_files()
        return absent_files.of_release(self.disk, self.path, files, deployed, self.facts.known)

    def _packed(self, entries: Files) -> tuple[bytes, str]:
        archive = pack(self.disk, entries, RELEASE_CONFIGS)
        rights = [filler.owner(self._users), *sorted(mirrored.of_root(entries, is_for_root=False))]
        return archive, filler.mark_of(self.key, gzip.decompress(archive) + ascii(rights).encode())

    def _add(self) -> None:
        """Raises UnfitError, before it changes the draft."""
        draft, folder, place = self.draft, self._folder, self.uses[0].place
        archive, mark = self._packed(self.entries)
        is_edited = folder.last_mark not in ("", mark)
        kept, deleted = self._absent() if is_edited else _NONE_ABSENT
        if kept:
            archive, mark = self._packed({**kept, **self.entries})
        elif not folder.has_files:
            # The filler fails on a phone that lacks this version.
            archive, mark = b"", folder.last_mark
        self._add_filler(archive, mark)
        volume = self.key + RELEASE_SUFFIX
        draft.add("volumes", volume, node_like(place, None))
        for use in self.uses:
            keys: dict[str, Value] = {"type": "volume", "source": volume, "read_only": True}
            keys["volume"] = {"nocopy": True, "subpath": mark}
            append(use.service, "volumes", mapping(use.place, target=use.target, **keys))
        is_guessed = folder.is_written and not folder.is_chosen
        draft.note(_GUESSED if is_guessed else _RELEASED, folder.path)
        is_new = not folder.last_mark or (is_edited and not self.facts.known.archive())
        names = tuple(sorted(name for name, it in kept.items() if it.kind != "folder"))
        folder = replace(folder, mark=mark, is_new=is_new, deleted=deleted, kept=names)
        draft.data_folders[folder] = place

    def _add_filler(self, archive: bytes, mark: str) -> None:
        draft, key, place, size = self.draft, self.key, self.uses[0].place, LARGEST["config"]
        parts: list[Value] = []
        for number, start in enumerate(range(0, len(archive), size), 1):
            filler.add_config(draft, f"{key}.{number}", archive[start : start + size], place)
            parts.append({"source": f"{key}.{number}", "target": f"/parts/{number}"})
        script = filler.read_script("keep_release.sh")
        keys: dict[str, Value] = {
            "command": ["sh", "-c", script, "fill", "/volume", "/parts", mark],
            "configs": parts,
            "deploy": {"mode": "global", "labels": {RELEASE_LABEL: mark}},
        }
        volume, sign = key + RELEASE_SUFFIX, f"/volume/{mark}"
        filler.add_service(
            draft, f"{key}-{mark}", keys, self._users, place, volume=volume, sign=sign
        )
        roots = mirrored.of_root(self.entries, is_for_root=not self._folder.user)
        is_roots = all(it.is_roots for it in self.entries.values() if it.path and not it.link)
        owners = ("0:0",) if roots and is_roots else (filler.owner(self._users), *roots)
        draft.release_owners[self._folder.volume] = owners


def finish_fillers(services: Mapping[str, Service], draft: Draft) -> dict[str, Service]:
    """Takes each version's filler off the networks, whose addresses are scarce, and off the phones
    that none of its services may use."""
    found = dict(services)
    for key in (it for it in draft.fillers if RELEASE_LABEL in services[it].labels):
        own = services[key]
        users = (it for it in services.values() if key in it.depends_on)
        first, *others = ({*it.placement.constraints} for it in users)
        placement = Placement(constraints=tuple(sorted(first.intersection(*others))))
        # The plan must not depend on who runs cloudlet.
        command = (*own.command, *draft.release_owners[own.mounts[0].source])
        own = replace(own, attachments=(), placement=placement)
        found[key] = with_defaults(own, command=command)
    return found
