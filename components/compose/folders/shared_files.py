"""Lets a mounted file share the volume of a mounted folder that contains it.

With ``docker compose``, both mounts show one file. A config or a volume of the file's own would be
a second copy, which misses what a service writes through the other mount.
"""

import posixpath
from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import PurePosixPath

from components.compose.system_paths import looks_like_file
from components.compose.translation.disk import Disk, is_local, normalize_path, shown
from components.compose.translation.draft import Draft
from components.compose.translation.nodes import Keys, entries, items, text
from components.project.hints import copy_hint

from . import listing
from .data_folders import RELEASE_SUFFIX, ROLE, FolderRole, KnownFolder, SharedFile, key_of
from .folder_facts import PathUse, mount_for_role

_SHARED = "files that share the volume of the folder that contains them"
_MAX_LINKS = 8
Uses = Mapping[str, Sequence[PathUse]]


def share_files(draft: Draft, disk: Disk, uses: Uses) -> dict[str, list[PathUse]]:
    """Returns each path's mounts. Those of a shared file follow its folder's, with a subpath."""
    sharing = _FileSharing(draft, disk, uses)
    result = {path: [*mounts] for path, mounts in uses.items()}
    for path in uses:
        # The translation of the path reports this error.
        with suppress(OSError):
            if folder := sharing.choose_folder(path):
                inner = _relative(path, folder)
                result[folder] += (replace(use, subpath=inner) for use in result.pop(path))
                draft.note(_SHARED, f"{shown(path)} in {shown(folder)}")
    return result


def describe(stack: str, disk: Disk, folder: str, uses: Sequence[PathUse]) -> list[SharedFile]:
    """Lists the files that the folder's ``uses`` mount singly."""
    files: list[SharedFile] = []
    for name in sorted({use.subpath for use in uses} - {""}):
        path = normalize_path(folder, name)
        # A missing file has a folder's volume if it is not shared.
        kinds = ("file",) if is_local(path) and disk.look(path) else ("file", "")
        files.append(
            SharedFile(
                name=name,
                path=shown(path),
                own_volumes=tuple(f"{stack}_{key_of(path, kind)}" for kind in kinds),
                mount=mount_for_role([use for use in uses if use.subpath == name]),
            )
        )
    return files


class _FileSharing:
    def __init__(self, draft: Draft, disk: Disk, uses: Uses) -> None:
        self._draft, self._disk, self._uses = draft, disk, uses

    def choose_folder(self, path: str) -> str:
        """Returns the folder whose volume the file shares; empty if it shares none. Warns if the
        services may write two copies, or leave the deployed one behind."""
        entry = self._disk.look(path) if is_local(path) else None
        if entry and entry.kind != "file":
            return ""
        uses = self._uses[path]
        folders = [parent for parent in _parents(path) if parent in self._uses]
        recorded = self._recorded_folder(path)
        folder = folders[0] if folders and self._views(path, folders[0]) else ""
        if recorded and recorded != folder:
            uses[0].place.warn(
                f"{shown(path)} no longer shares the volume of {shown(recorded)}, so what services "
                f"have written to it stays in {self._volume(recorded)}"
            )
        if not folder:
            return ""
        is_shared = recorded == folder
        views = (use for parent in folders for use in self._views(path, parent))
        writers = [use for use in views if not use.read_only]
        if not (is_shared or writers or any(not use.read_only for use in uses)):
            return ""
        if not (is_shared or entry or self._is_generated(path, writers)):
            return ""
        if self._is_release(folder) and not any(use.writable for use in uses):
            return ""
        if reason := self._obstacle(path, folder, exists=bool(entry), is_shared=is_shared):
            uses[0].place.warn(
                f"{shown(path)} is a different copy than the one in {shown(folder)}, because "
                f"{reason}, so neither gets what a service writes to the other. To share the "
                f"file, mount {shown(folder)} here instead"
            )
            return ""
        if entry and not is_shared:
            self._warn_if_imported(path, folder)
        return folder

    def _warn_if_imported(self, path: str, folder: str) -> None:
        """The file may be newer than the folder's one import, and Docker makes no missing file."""
        known = self._known(self._volume(folder))
        if known and known.role is FolderRole.IMPORT:
            target = f"{self._volume(folder)}:/{_relative(path, folder)}"
            self._uses[path][0].place.warn(
                f"{shown(folder)} is already imported, so the service gets the phone's copy of "
                f"{shown(path)}, and does not start without one; "
                f"`{copy_hint(self._disk.absolute(path), target)}` sends this computer's"
            )

    def _obstacle(self, path: str, folder: str, *, exists: bool, is_shared: bool) -> str:
        """Returns why the file cannot share the folder's volume; empty if it can."""
        uses = self._uses[path]
        if any(use.role for use in uses):
            return f"its mount has {ROLE}"
        if any(use.role is FolderRole.RELEASE for use in self._uses[folder]):
            return "that folder is a release"
        if is_shared:
            return ""
        if self._is_deployed_alone(path, folder, exists=exists):
            return "it is already deployed that way"
        if spread := [use.service_name for use in uses if _is_spread(use.service)]:
            return f"{spread[0]} runs on several phones"
        if exists and not self._is_in_volume(path, folder):
            return "that folder's volume does not get its content"
        return ""

    def _volume(self, path: str, kind: str = "") -> str:
        return f"{self._draft.stack}_{key_of(path, kind)}"

    def _known(self, volume: str) -> KnownFolder | None:
        return self._draft.known_folders.get(volume)

    def _recorded_folder(self, path: str) -> str:
        """Returns the folder whose volume the deployed file shares."""
        for parent in _parents(path):
            known = self._known(self._volume(parent))
            if known and _relative(path, parent) in known.shared_files:
                return parent
        return ""

    def _is_deployed_alone(self, path: str, folder: str, *, exists: bool) -> bool:
        """Returns whether sharing would hide the data in the file's own volume, or restart services
        that nobody has edited."""
        file_volume = self._volume(path, "file")
        if self._known(file_volume) or (not exists and self._known(self._volume(path))):
            return True
        volume = self._volume(folder)
        known = self._known(volume) or self._known(volume + RELEASE_SUFFIX)
        return known is not None and file_volume in known.file_configs

    def _is_release(self, folder: str) -> bool:
        """Returns whether the folder is a release, although a mount lacks ``:ro``."""
        uses = self._uses[folder]
        if roles := {use.role for use in uses if use.role}:
            return FolderRole.RELEASE in roles
        known = self._known(self._volume(folder) + RELEASE_SUFFIX)
        return bool(known and known.is_written and not any(use.writable for use in uses))

    def _views(self, path: str, folder: str) -> list[PathUse]:
        """Returns the folder's mounts that show the file, because no other mount covers it."""
        inner = PurePosixPath(_relative(path, folder))
        views: list[PathUse] = []
        for use in self._uses[folder]:
            places = {normalize_path(use.target, str(part)) for part in (inner, *inner.parents)}
            if not (places - {use.target}) & self._targets(use.service):
                views.append(use)
        return views

    def _targets(self, service: Keys) -> set[str]:
        others = (mount.entries() for mount in items(service, "volumes") if mount.is_mapping)
        paths = (use for uses in self._uses.values() for use in uses if use.service is service)
        return {text(mount, "target") for mount in others} | {use.target for use in paths}

    def _is_generated(self, path: str, writers: Sequence[PathUse]) -> bool:
        """Returns whether a missing path is a file that a dependency writes. Without that order,
        Docker would make a folder there under Compose, too."""
        names = {use.service_name for use in writers}
        return all(
            looks_like_file(path, use.target) and names & self._dependencies(use.service_name)
            for use in self._uses[path]
        )

    def _dependencies(self, name: str) -> set[str]:
        reached, pending = set[str](), [name]
        while pending:
            needed = entries(self._draft.services.get(pending.pop(), {}), "depends_on").keys()
            pending += needed - reached
            reached |= needed
        return reached

    def _is_in_volume(self, path: str, folder: str) -> bool:
        """Returns whether the folder's volume gets the file, and the target of each link to it."""
        for _ in range(_MAX_LINKS):
            if folder not in _parents(path):
                return False
            way = {path, *_parents(path)}
            listed = self._disk.walk(folder, lambda other, way=way: other not in way)
            entry_by_path = {entry.path: entry for entry in listed}
            is_sent = all(listing.is_sent(posixpath.basename(step)) for step in entry_by_path)
            if path not in entry_by_path or not is_sent:
                return False
            if entry_by_path[path].kind != "link":
                return True
            path = normalize_path(posixpath.dirname(path), entry_by_path[path].link)
        return False


def _parents(path: str) -> list[str]:
    """Returns the folders that contain the path, beginning with the nearest."""
    parents = map(str, PurePosixPath(path).parents)
    return [parent for parent in parents if not _relative(path, parent).startswith(("../", "~"))]


def _relative(path: str, folder: str) -> str:
    return str(PurePosixPath(path).relative_to(folder))


def _is_spread(service: Keys) -> bool:
    """Returns whether the service's tasks may need a phone each, and so cannot share a volume."""
    deploy = entries(service, "deploy")
    has_replicas = text(deploy, "replicas") not in ("", "0", "1")
    is_placed = "placement" in deploy or bool(items(service, "ports"))
    return text(deploy, "mode").startswith("global") or (has_replicas and is_placed)
