"""Deploys a read-only folder of code or settings like a config: in versions, and to every phone.

Each version is a subfolder of the volume, which a task mounts as its subpath. So Swarm's rollback
brings the old files back. Each version also has its own filler, which Pulumi deletes only after a
successful `up`. So a phone that joins after a rollback gets the old version, too.
"""

import gzip
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property

from components.compose.identifiers import LONGEST_UNPINNED_CONTENT
from components.compose.keys.files import LARGEST
from components.compose.model import Placement, Service, with_defaults
from components.compose.translation.disk import Disk, DiskEntry, GitError, normalize_path, shown
from components.compose.translation.draft import Draft
from components.compose.translation.nodes import Keys, append, mapping, node_like
from components.compose.translation.renaming import service_key, swarm_name
from components.compose.yaml_text import Value

from . import absent_files, bytecode, filler, listing, mirrored, role_advice
from .absent_files import Files
from .data_folders import (
    RELEASE_LABEL,
    RELEASE_SUFFIX,
    ROLE,
    DataFolder,
    FolderRole,
    MirroredFile,
    Versions,
)
from .folder_facts import PathUse, mount_for_role
from .folder_kinds import is_cache
from .folder_roles import FolderFacts
from .packing import MAX_FILES, RELEASE_CONFIGS, PackError, UnfitError, pack, unpack
from .secret_notes import note_files

_RELEASED = "read-only folders that roll back with their services, and pin none to a phone"
_OUTSIDE_GIT = "files of releases that neither git nor a scheduled backup has; commit them"
_SECRET = "secret files of releases that git does not ignore; keep them out of your commits"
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
    left_out: frozenset[str]
    files: Files
    is_writable: bool

    @cached_property
    def entries(self) -> Files:
        top = self.top if self.facts.has_files else None
        return {**self.files, ".": top} if top and top.sent_mode != top.usual_mode else self.files

    def mount(self) -> bool:
        """Mounts a version of the folder. Returns false if the folder must be a mirror instead.
        Raises PackError if the compose file does not allow that."""
        facts, was_release = self.facts, self.facts.known.role is FolderRole.RELEASE
        if facts.chosen and self.is_writable:
            raise PackError(
                "is a release, which no service may write; add :ro to all its mounts, "
                "or read_only: true in the long syntax"
            )
        has_lost_ro = facts.is_written and not facts.known.is_written
        if self.is_writable or (has_lost_ro and not facts.chosen):
            return False
        # As a mirror, `review.py` refuses it; as a release, every phone would get the whole lab.
        is_large_lab_folder = not facts.fits and "Pulumi.yaml" in self.files
        if len(self.files) <= MAX_FILES and not is_large_lab_folder:
            with suppress(UnfitError):
                self._add()
                return True
        if facts.chosen:
            raise PackError(f"is too large for {ROLE}: release; mount its large files separately")
        if was_release:
            self.uses[0].place.warn(
                f"{shown(self.path)} has become too large for a release, so it is now a mirror, "
                "which keeps its services on one phone; to avoid that, mount its large files "
                "separately"
            )
        return False

    def is_possible(self) -> bool:
        """Returns whether the owner could write the role release for this folder."""
        if self.is_writable or not self.facts.has_files or len(self.files) > MAX_FILES:
            return False
        # Packing a large mirror at each `up`, only for advice, would take too long.
        size = sum(file.size for file in self.files.values())
        return self.facts.fits or size < RELEASE_CONFIGS * LARGEST["config"]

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
            left_out=self.left_out,
            role=FolderRole.RELEASE,
            is_chosen=self.facts.chosen is not None,
            has_default_role=self.facts.is_new,
            mount=mount_for_role(self.uses),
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

        def warn(error: GitError) -> None:
            self.uses[0].place.warn(role_advice.unknown_deletions(shown(self.path), error))

        files, known = self._list_files(), self.facts.known
        return absent_files.of_release(self.disk, self.path, files, deployed, known, warn)

    def _packed(self, entries: Files) -> tuple[bytes, str]:
        archive = pack(self.disk, entries, RELEASE_CONFIGS)
        rights = [filler.owner(self._users), *sorted(mirrored.of_root(entries, is_for_root=False))]
        return archive, filler.mark_of(self.key, gzip.decompress(archive) + ascii(rights).encode())

    def _deployed_with_bytecode(self, entries: Files) -> bytes:
        """Returns the deployed archive, if it differs from ``entries`` only by bytecode."""
        hidden = {normalize_path(self.path, inner) for inner in self.left_out}
        local: Files = {}
        if self.facts.has_files:
            local = listing.bytecode_of(self.disk, self.path, hidden, self.files)
        for compiled in (local, bytecode.among(unpack(self.facts.known.archive()))):
            if compiled:
                with suppress(PackError):
                    archive, mark = self._packed({**compiled, **entries})
                    if mark == self._folder.last_mark:
                        return archive
        return b""

    def _add(self) -> None:
        """Raises UnfitError, before it changes the draft."""
        draft, folder, place = self.draft, self._folder, self.uses[0].place
        archive, mark = self._packed(self.entries)
        is_edited = folder.last_mark not in ("", mark)
        kept, deleted = self._absent() if is_edited else _NONE_ABSENT
        if kept:
            archive, mark = self._packed({**kept, **self.entries})
        elif not folder.has_files and mark != folder.last_mark:
            # The filler fails on a phone that lacks this version.
            archive, mark = b"", folder.last_mark
        if is_edited and (deployed := self._deployed_with_bytecode({**kept, **self.entries})):
            archive, mark, is_edited = deployed, folder.last_mark, False
        self._add_filler(archive, mark)
        volume = self.key + RELEASE_SUFFIX
        draft.add("volumes", volume, node_like(place, None))
        for use in self.uses:
            keys: dict[str, Value] = {"type": "volume", "source": volume, "read_only": True}
            keys["volume"] = {"nocopy": True, "subpath": mark}
            append(use.service, "volumes", mapping(use.place, target=use.target, **keys))
        draft.note(_RELEASED, folder.path)
        is_new = not folder.last_mark or (is_edited and not self.facts.known.archive())
        names = tuple(sorted(name for name, file in kept.items() if file.kind != "folder"))
        folder = replace(folder, mark=mark, is_new=is_new, deleted=deleted, kept=names)
        folder = self._compared_with_git(replace(folder, archive=archive))
        draft.data_folders[folder] = place
        self._report_missing_ro(folder)

    def _compared_with_git(self, folder: DataFolder) -> DataFolder:
        names = sorted(name for name in (*self.facts.files, *folder.kept) if not is_cache(name))
        try:
            outside = tuple(name for name in names if name not in self.facts.tracked())
            # Nobody may be advised to commit these.
            outside = tuple(name for name in outside if name not in self.facts.secrets())
            has_ignored = any(name in self.facts.ignored() for name in outside)
        except GitError as error:
            self.uses[0].place.warn(role_advice.unknown_backup(folder.path, str(error)))
            return replace(folder, git_error=str(error))
        folder = replace(folder, outside_git=outside)
        # The next commit takes the other files, so they are worth only a note.
        if has_ignored:
            self.uses[0].place.warn(role_advice.without_backup(folder))
        else:
            # A kept file is only on the phones.
            files = (
                self.files.get(name) or DiskEntry(path=normalize_path(self.path, name), kind="file")
                for name in outside
            )
            note_files(self.draft, self.disk, files, usual=_OUTSIDE_GIT, secret=_SECRET)
        return folder

    def _report_missing_ro(self, folder: DataFolder) -> None:
        """Reports mounts that are read-only although the compose file does not say so."""
        writers = [use for use in self.uses if not use.read_only]
        if folder.is_chosen or not writers:
            return
        advice = role_advice.made_read_only(folder)
        writers[0].place.warn(advice)
        for use in writers:
            service = f"{self.draft.stack}_{service_key(use.service_name, self.draft)}"
            if service not in self.facts.known.services:
                use.place.problem(f"this new mount cannot be writable: {advice}")

    def _add_filler(self, archive: bytes, mark: str) -> None:
        draft, key, place, size = self.draft, self.key, self.uses[0].place, LARGEST["config"]
        parts: list[Value] = []
        config = swarm_name(key, LONGEST_UNPINNED_CONTENT - len(f"{draft.stack}_.1"))
        for number, start in enumerate(range(0, len(archive), size), 1):
            filler.add_config(draft, f"{config}.{number}", archive[start : start + size], place)
            parts.append({"source": f"{config}.{number}", "target": f"/parts/{number}"})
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
        is_roots = all(
            file.is_roots for file in self.entries.values() if file.path and not file.link
        )
        owners = ("0:0",) if roots and is_roots else (filler.owner(self._users), *roots)
        draft.release_owners[self._folder.volume] = owners


def finish_fillers(services: Mapping[str, Service], draft: Draft) -> dict[str, Service]:
    """Takes each version's filler off the networks, whose addresses are scarce, and off the phones
    that none of its services may use."""
    finished = dict(services)
    for key in (name for name in draft.fillers if RELEASE_LABEL in services[name].labels):
        filler_service = services[key]
        users = (service for service in services.values() if key in service.depends_on)
        first, *others = ({*user.placement.constraints} for user in users)
        placement = Placement(constraints=tuple(sorted(first.intersection(*others))))
        # The plan must not depend on who runs cloudlet.
        command = (*filler_service.command, *draft.release_owners[filler_service.mounts[0].source])
        filler_service = replace(filler_service, attachments=(), placement=placement)
        finished[key] = with_defaults(filler_service, command=command)
    return finished
