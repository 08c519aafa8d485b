"""Turns bind mounts of folders into named volumes, and bind mounts of files into Swarm configs."""

import gzip
import posixpath
import stat
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial
from pathlib import PurePosixPath

from components.compose.keys.files import LARGEST
from components.compose.system_paths import looks_like_file
from components.compose.translation.disk import Disk, DiskEntry, is_local, normalize_path, shown
from components.compose.translation.draft import Draft
from components.compose.translation.nodes import Keys, append, items, mapping, node_like, text
from components.compose.yaml_text import Value

from . import folder_differences as differences
from . import listing, mirrored, shared_files
from .data_folders import (
    KEEP_FILE,
    RELEASE_SUFFIX,
    ROLE,
    DataFolder,
    FolderRole,
    KnownFolder,
    MirroredFile,
    key_of,
)
from .filler import (
    NUMERIC_USER,
    add_config,
    add_filler,
    add_mark,
    add_owner,
    mark_of,
    numeric_user,
    owner,
)
from .folder_facts import PathUse, mount_for_role, of_mounts, with_content
from .folder_roles import FolderFacts
from .imports import COPIED_ONCE, unreadable
from .packing import SQLITE_HEADER, PackError, fits, pack
from .releases import Release
from .role_choice import role_for
from .secret_notes import note_files
from .unfetched import check_content

VOLUMES = "data folders that become volumes"
_CONFIGS = "files that become read-only configs"
_NO_WRITING = f"{_CONFIGS}; if a service writes or chowns one, add :rw to its mount"
_PRIVATE = "paths that only root and their owner may read; for other users, run chmod o+rX on them"
_SECRET = "secret files that only root and their owner may read; a numeric user: sets the owner"
_MIRRORED = "mirrored files, whose edits and deletions each `up` sends"


def _is_in(path: str, folder: str) -> bool:
    inner = PurePosixPath(path)
    return inner.is_relative_to(folder) and ".." not in inner.relative_to(folder).parts


def _is_private(entry: DiskEntry) -> bool:
    return not entry.sent_mode & stat.S_IROTH


def _mark_of_archive(key: str, archive: bytes) -> str:
    """Returns the mark of a mirror that a filler unpacks."""
    return mark_of(key, gzip.decompress(archive))


def _mark_of_listing(key: str, files: Mapping[str, MirroredFile]) -> str:
    """Returns the mark of a mirror that is too large for a filler."""
    return mark_of(key, mirrored.fingerprint(files))


def mounts_by_target(service: Keys) -> Keys:
    """Returns the service's mounts, keyed by target path."""
    return {
        text(mount.entries(), "target"): mount
        for mount in items(service, "volumes")
        if mount.is_mapping
    }


class FolderVolumes:
    """Turns bind mounts into volumes or Swarm configs. ``uses`` has each source path's mounts."""

    def __init__(self, draft: Draft, disk: Disk, uses: dict[str, list[PathUse]]) -> None:
        self._draft, self._disk, self._uses = draft, disk, uses
        self._done: set[str] = set()
        self._facts: dict[str, FolderFacts] = {}
        self._roles: dict[str, FolderRole | None] = {}
        self._imported: set[str] = set()
        self._releasable: set[str] = set()
        self._archives: dict[tuple[tuple[str, DiskEntry], ...], bytes] = {}
        self._targets = {
            id(service): set(mounts_by_target(service)) for service in draft.services.values()
        }
        for use in (use for path_uses in uses.values() for use in path_uses):
            self._targets[id(use.service)].add(use.target)

    def translate(self) -> None:
        # The longest first: a folder's archive depends on what is mounted inside the folder.
        paths = sorted(self._uses, key=lambda path: (-len(PurePosixPath(path).parts), path))
        self._choose_roles(paths)
        for path in paths:
            place = self._uses[path][0].place
            try:
                if is_local(path) and not self._has_content(path):
                    continue
                entry = self._look(path) if is_local(path) else None
                if entry is not None and entry.kind == "file":
                    self._file(entry)
                else:
                    self._folder(path, entry)
                    self._done.add(path)
            except PackError as error:
                place.report.problem(place.path, f"{shown(path)} {error}")
            except OSError as error:
                place.report.problem(place.path, unreadable(path, error))

    def _has_content(self, path: str) -> bool:
        is_all = self._facts[path].fits and path not in self._imported
        hidden = self._done | self._covered(path)
        return check_content(self._disk, path, self._uses[path][0].place, hidden, is_all=is_all)

    def _look(self, path: str) -> DiskEntry | None:
        """Looks up a path. A missing file that has a volume does not turn into a folder."""
        entry = self._disk.look(path)
        if entry is None and self._known(path, "file").role:
            return DiskEntry(path=path, kind="file")
        is_partial = entry and entry.kind == "folder" and self._disk.look(f"{path}/{KEEP_FILE}")
        return None if is_partial else entry

    def _known(self, path: str, kind: str) -> KnownFolder:
        volume = f"{self._draft.stack}_{key_of(path, kind)}"
        plain = self._draft.known_folders.get(volume, KnownFolder())
        release = self._draft.known_folders.get(volume + RELEASE_SUFFIX)
        # After a failed change of role, the state has a release that only its filler mounts.
        if release is None or (plain.role and not release.services):
            return plain
        return release

    def _choose_roles(self, paths: Collection[str]) -> None:
        self._facts = dict.fromkeys(paths, FolderFacts(has_files=False))
        folders: set[str] = set()
        for path in filter(is_local, paths):
            # The translation reports these errors.
            with suppress(OSError, PackError):
                entry = self._look(path)
                folders |= {path} if entry and entry.kind == "folder" else set[str]()
                self._facts[path] = self._inspect(path, entry, folders | self._covered(path))
        self._roles = {
            path: role_for(path, facts, self._uses[path]) for path, facts in self._facts.items()
        }
        self._imported = {path for path, role in self._roles.items() if role is FolderRole.IMPORT}

    def _inspect(self, path: str, entry: DiskEntry | None, hidden: set[str]) -> FolderFacts:
        known = self._known(path, "file" if entry and entry.kind == "file" else "")
        if known.is_inferred and self._mount_points(self._uses[path]):
            # Its filler may have brought nothing but mount points.
            known = replace(known, role=None)
        facts = of_mounts(path, self._uses[path], known)
        if entry and self._disk.look(path):
            facts = with_content(facts, self._disk, entry, hidden)
        has_version = facts.has_files or known.role is FolderRole.RELEASE
        if facts.chosen is FolderRole.RELEASE and not has_version:
            return replace(facts, chosen=None)
        return facts

    def _file(self, entry: DiskEntry) -> None:
        uses, key = self._uses[entry.path], key_of(entry.path, "file")
        name = posixpath.basename(entry.path)
        if self._roles[entry.path] is FolderRole.RELEASE:
            raise PackError(f"is a file, and only a folder can have {ROLE}: release; remove it")
        if self._roles[entry.path] and not self._facts[entry.path].has_files:
            self._volume(entry.path, key, uses, {}, dict, subpath=name)
            return
        if entry.path in self._imported:
            uses[0].place.warn(
                f"without {shown(entry.path)}, the service would get an empty folder; on a "
                "computer that lacks the file, put an empty file in its place"
            )
            self._volume(entry.path, key, uses, {}, lambda: {name: entry}, subpath=name)
            return
        self._note_private([entry])
        is_config = 0 < entry.size <= LARGEST["config"]
        data = self._disk.read(entry.path) if is_config else b""
        is_database = data.startswith(SQLITE_HEADER)
        if not is_config or any(
            use.writable or (is_database and not use.read_only) for use in uses
        ):
            self._volume(entry.path, key, uses, {name: entry}, lambda: {name: entry}, subpath=name)
            return
        add_config(self._draft, key, data, uses[0].place)
        is_for_root = not numeric_user([use.service for use in uses])
        if mirrored.of_root({name: entry}, is_for_root=is_for_root):
            self._draft.root_configs.add(key)
        for use in uses:
            self._draft.note(_CONFIGS if use.read_only else _NO_WRITING, shown(entry.path))
            rights: dict[str, Value] = {"mode": entry.usual_mode & 0o555}
            if _is_private(entry):
                uid, _, gid = owner([use.service]).partition(":")
                rights = {"mode": entry.mode, "uid": uid, "gid": gid or uid}
            config = mapping(use.place, source=key, target=use.target, **rights)
            append(use.service, "configs", config)

    def _note_private(self, files: Iterable[DiskEntry]) -> None:
        private = filter(_is_private, files)
        note_files(self._draft, self._disk, private, usual=_PRIVATE, secret=_SECRET)

    def _folder(self, path: str, top: DiskEntry | None) -> None:
        """Mounts the folder by its role. ``top`` is ``None`` if this computer lacks the folder."""
        hidden = self._done | self._covered(path)
        sent_top, local_files = self._content_to_send(path, top, hidden)
        uses = [*self._uses[path], *self._through_parents(path)]
        if self._release(path, sent_top, local_files, uses):
            return

        points = self._mount_points(uses)
        has_mark = bool(self._facts[path].known.mark)
        is_absent_mirror = not local_files and has_mark and self._roles[path] is FolderRole.MIRROR
        if is_absent_mirror:
            volume = f"{self._draft.stack}_{key_of(path)}"
            uses[0].place.warn(differences.of_absent_mirror(path, volume, self._disk))
        # Mount points alone would replace the files that the absent mirror has on the phone.
        entries = {} if is_absent_mirror else points | local_files
        is_missing = top is None and not is_absent_mirror and path not in self._imported
        self._warn_of_differences(path, entries, uses, is_missing=is_missing)

        files = self._as_mirrored(path, sent_top, entries, uses) if sent_top else entries
        self._note_private(files.values())
        is_owned = False
        if not files and not has_mark:
            is_owned = self._own(path, sent_top, uses)

        def everything() -> dict[str, DiskEntry]:
            # The phones may know a planned import as a mirror, which then needs its files.
            inside = files if sent_top else points | dict(listing.content(self._disk, path, hidden))
            return inside | ({".": top} if top else {})

        self._volume(path, key_of(path), uses, files, everything, is_owned=is_owned)

    def _content_to_send(
        self, path: str, top: DiskEntry | None, hidden: set[str]
    ) -> tuple[DiskEntry | None, dict[str, DiskEntry]]:
        """Returns the folder's own entry and its files, or neither if it counts as missing."""
        # An import's services are the same with and without its folder.
        if top is None or path in self._imported:
            return None, {}
        files = dict(listing.content(self._disk, path, hidden))
        if not files and any(_is_in(imported, path) for imported in self._imported):
            # A computer without the inner folder lacks this one, too.
            return None, {}
        return top, files

    def _as_mirrored(
        self, path: str, top: DiskEntry, entries: dict[str, DiskEntry], uses: list[PathUse]
    ) -> dict[str, DiskEntry]:
        """Adds the folder itself if its mode is unusual.

        Until its next edit, a mirror stays as an older release of cloudlet has deployed it: with
        its bytecode, or without a filler because its bytecode did not fit.
        """
        files, facts = dict(entries), self._facts[path]
        if files and top.sent_mode != top.usual_mode:
            files["."] = top
        if not (facts.known.mark and facts.has_files):
            return files
        compiled = listing.bytecode_of(self._disk, path, self._done | self._covered(path), files)
        forms = [(files, True), (files, False)] if facts.fits else []
        if compiled:
            forms.append((files | compiled, facts.fits and fits(self._disk, files | compiled)))
        for deployed, has_filler in forms:
            if self._is_deployed(path, top, deployed, uses, has_filler=has_filler):
                self._facts[path] = replace(facts, fits=has_filler)
                return deployed
        return files

    def _is_deployed(
        self,
        path: str,
        top: DiskEntry,
        files: dict[str, DiskEntry],
        uses: list[PathUse],
        *,
        has_filler: bool,
    ) -> bool:
        """Returns whether the mirror is deployed with exactly these ``files``."""
        key, mark = key_of(path), self._facts[path].known.mark
        if has_filler:
            return mark == _mark_of_archive(key, self._pack(files))
        folder = self._describe(path, key, uses, is_file=False)
        users = [use.service for use in uses]
        listed = mirrored.describe(self._disk, folder, lambda: {**files, ".": top}, owner(users))
        return mark == _mark_of_listing(key, listed)

    def _pack(self, files: dict[str, DiskEntry]) -> bytes:
        entries = tuple(files.items())
        if entries not in self._archives:
            self._archives[entries] = pack(self._disk, files)
        return self._archives[entries]

    def _release(
        self, path: str, top: DiskEntry | None, files: dict[str, DiskEntry], uses: list[PathUse]
    ) -> bool:
        """Mounts a version of the folder, if it belongs to the release. Returns whether it does."""
        facts = self._facts[path]
        # A mount of a parent folder shows this one, too.
        above = uses[len(self._uses[path]) :]
        release = Release(
            draft=self._draft,
            disk=self._disk,
            path=path,
            key=key_of(path),
            facts=facts,
            uses=uses,
            top=top,
            left_out=self._left_out(path),
            files=self._mount_points(replace(use, read_only=True) for use in uses) | files,
            is_writable=any(use.writable for use in uses)
            or not all(use.read_only for use in above),
        )
        if self._roles[path] is FolderRole.RELEASE:
            if release.mount():
                self._note_private(release.entries.values())
                return True
            self._roles[path] = FolderRole.MIRROR
        elif release.is_possible():
            self._releasable.add(path)
        if facts.known.role is FolderRole.RELEASE and path not in self._imported:
            # The release's mark says nothing about the mirror's volume.
            self._facts[path] = replace(facts, known=KnownFolder(role=FolderRole.MIRROR))
        return False

    def _mount_points(self, uses: Iterable[PathUse]) -> dict[str, DiskEntry]:
        """Returns the mount points inside a read-only volume, where Docker cannot make them."""
        points: dict[str, DiskEntry] = {}
        for use in uses:
            if not use.read_only:
                continue
            for inner in self._inside(use):
                is_file = any(
                    text(config.entries(), "target") == f"{use.target}/{inner}"
                    for config in items(use.service, "configs")
                    if config.is_mapping
                ) or looks_like_file(inner, inner)
                points.setdefault(inner, DiskEntry(path="", kind="file" if is_file else "folder"))
        return points

    def _warn_of_differences(
        self, path: str, files: dict[str, DiskEntry], uses: list[PathUse], *, is_missing: bool
    ) -> None:
        direct, volume = self._uses[path], f"{self._draft.stack}_{key_of(path)}"
        why_empty = differences.of_idle_role(path, direct, self._facts[path])
        if is_missing and not why_empty:
            why_empty = differences.of_missing_folder(
                path, volume, uses, has_mount_points=bool(files)
            )
        warnings = [
            why_empty,
            *differences.of_parents(path, uses[len(direct) :]),
            differences.of_owners(path, files, uses),
        ]
        for warning in filter(None, warnings):
            uses[0].place.warn(warning)

    def _own(self, path: str, entry: DiskEntry | None, uses: list[PathUse]) -> bool:
        """Makes the empty volume that replaces ``path`` writable for its services, since Docker
        would make root its owner. Returns whether ``nocopy`` is needed to keep the new owner."""
        writers = [use.service for use in uses if not use.read_only]
        has_user = any(NUMERIC_USER.fullmatch(text(writer, "user")) for writer in writers)
        mode = entry.sent_mode if entry else 0o755
        if has_user or (entry and writers):
            users = [*writers, *(use.service for use in uses)]
            add_owner(self._draft, key_of(path), mode, users, uses[0].place)
        return has_user or bool(writers and mode & stat.S_IWOTH)

    def _through_parents(self, path: str) -> list[PathUse]:
        """Returns the mounts of ``path`` that bind mounts of its parent folders imply: a mount of
        ``./data`` also shows ``./data/logs``."""
        implied: list[PathUse] = []
        for parent in PurePosixPath(path).parents:
            inner = str(PurePosixPath(path).relative_to(parent))
            if inner.startswith(("..", "~")):
                continue
            for use in self._uses.get(str(parent), ()):
                target, taken = normalize_path(use.target, inner), self._targets[id(use.service)]
                if target not in taken and not use.subpath:
                    taken.add(target)
                    implied.append(replace(use, target=target))
        return implied

    def _inside(self, use: PathUse) -> set[str]:
        start, targets = f"{use.target}/", self._targets[id(use.service)]
        return {target.removeprefix(start) for target in targets if target.startswith(start)}

    def _covered(self, path: str) -> set[str]:
        """Returns the subpaths of ``path`` that other mounts hide in every service."""
        first, *others = (self._inside(use) for use in self._uses[path] if not use.subpath)
        return {normalize_path(path, inner) for inner in first.intersection(*others)}

    def _left_out(self, path: str) -> frozenset[str]:
        """Returns the subpaths that belong to other mounts, relative to ``path``."""
        hidden = (*self._done, *self._covered(path))
        inside = (PurePosixPath(other) for other in hidden if _is_in(other, path))
        return frozenset(str(inner.relative_to(path)) for inner in inside)

    def _volume(
        self,
        path: str,
        key: str,
        uses: list[PathUse],
        files: dict[str, DiskEntry],
        everything: Callable[[], dict[str, DiskEntry]],
        *,
        subpath: str = "",
        is_owned: bool = False,
    ) -> None:
        """Mounts a volume that gets ``files``. ``everything`` lists the files for a transfer."""
        draft, place, facts = self._draft, uses[0].place, self._facts[path]
        users = [use.service for use in uses]
        draft.add("volumes", key, node_like(place, None))
        folder = self._describe(path, key, uses, is_file=bool(subpath))
        if facts.has_files:
            lister = partial(mirrored.describe, self._disk, folder, everything, owner(users))
            folder = replace(folder, list_files=cache(lister))
        if folder.role is FolderRole.MIRROR and folder.list_files and not facts.fits:
            # A large mirror has no filler: only `up` sends its files.
            folder = replace(folder, mark=_mark_of_listing(key, folder.list_files()))
        elif files:
            folder = self._with_filler(folder, key, uses, files, everything)
        if folder.mark:
            add_mark(key, folder.mark, users, place)
        if folder.role is FolderRole.IMPORT:
            draft.note(COPIED_ONCE, f"{folder.path} into {folder.volume}")
        else:
            draft.note(_MIRRORED if folder.role else VOLUMES, f"{folder.path} is {folder.volume}")
        draft.data_folders[folder] = place
        for use in uses:
            mount = mapping(
                use.place,
                type="volume",
                source=key,
                target=use.target,
                read_only=use.read_only,
                # An empty data folder gets its owner and first content from the image.
                volume={
                    "nocopy": bool(folder.mark or use.subpath) or is_owned,
                    "subpath": use.subpath or subpath,
                },
            )
            append(use.service, "volumes", mount)

    def _describe(self, path: str, key: str, uses: list[PathUse], *, is_file: bool) -> DataFolder:
        facts, volume = self._facts[path], f"{self._draft.stack}_{key}"
        absolute = self._disk.absolute(path) if is_local(path) else path
        is_local_folder = is_local(path) and not is_file
        return DataFolder(
            volume=volume,
            path=shown(path),
            place=absolute,
            is_written=not all(use.read_only for use in uses),
            source=absolute if path in self._imported and facts.has_files else "",
            is_file=is_file,
            left_out=self._left_out(path),
            user=numeric_user([use.service for use in uses]),
            role=self._roles[path],
            is_chosen=facts.chosen is not None,
            has_default_role=facts.is_new,
            may_be_release=path in self._releasable,
            mount=mount_for_role(uses),
            # Without files to send, the label stays, so that no service restarts.
            mark=facts.known.mark,
            last_mark=facts.known.mark,
            shared_files=tuple(shared_files.describe(self._draft.stack, self._disk, path, uses)),
            last_shared=facts.known.shared_files,
            is_new=is_local_folder and volume not in self._draft.known_folders,
        )

    def _with_filler(
        self,
        folder: DataFolder,
        key: str,
        uses: list[PathUse],
        files: dict[str, DiskEntry],
        everything: Callable[[], dict[str, DiskEntry]],
    ) -> DataFolder:
        """Adds the service that unpacks ``files`` into the folder's volume."""
        archive = self._pack(files)
        # Any other filler brings only mount points.
        is_mirrored = folder.list_files and not folder.source
        end = mirrored.keep_roots(self._draft, folder, everything() if is_mirrored else {})
        users, place = [use.service for use in uses], uses[0].place
        add_filler(self._draft, key, archive, users, place, is_written=folder.is_written, end=end)
        return replace(folder, mark=_mark_of_archive(key, archive), has_filler=True)
