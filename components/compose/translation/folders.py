"""Turns mounts of folders into named volumes, and mounts of files into configs."""

import hashlib
import posixpath
import re
import stat
from collections.abc import Iterable
from dataclasses import dataclass, replace
from pathlib import PurePosixPath

from components.compose.files import LARGEST
from components.compose.node import YamlNode
from components.compose.substitution import Text
from components.compose.system_paths import is_missing_below_run, is_system, looks_like_file
from components.compose.yaml_text import Value
from components.project.hints import copy_hint

from .bound_volumes import unbind_volumes
from .disk import Disk, Entry, is_local, normalize_path
from .draft import Draft
from .filler import NUMERIC_USER, add_config, add_filler, add_owner, owner
from .long_forms import WRITABLE
from .nodes import Keys, append, entries, flag, items, mapping, node_like, put, text, without
from .packing import PackError, TooLargeError, content, pack

_LONGEST_KEY = 32
_SQLITE = b"SQLite format 3\0"
_VOLUMES = "data folders that become volumes"
_CONFIGS = "files that become read-only configs"
_NO_WRITING = f"{_CONFIGS}; if a service writes or chowns one, add :rw to its mount"
_PRIVATE = "paths that only root and their owner may read; for other users, run chmod o+rX on them"
_FILLED = "files that cloudlet copies into volumes, unless a service has changed them there"


@dataclass(frozen=True, kw_only=True)
class _Use:
    """One mount of a path. ``writable``: the file says ``rw``."""

    service: Keys
    target: str
    place: YamlNode
    read_only: bool
    writable: bool = False


def key_of(path: str, kind: str = "") -> str:
    """The key of a path's volume or config: ``dir-data`` for ``./data``.

    Running labs find their data by this name, so it may never change. It depends on the path alone,
    and a hash separates paths that would have the same name, such as ``a/b`` and ``a-b``.
    """
    kind = kind or {"/": "root", "~": "home"}.get(path[0], "dir")
    key = "-".join([kind, *re.findall(r"[a-z0-9]+", path.lower())])
    if len(key) <= _LONGEST_KEY and re.fullmatch(r"(~?/)?[a-z0-9]+(/[a-z0-9]+)*", path):
        return key
    while len(key) > _LONGEST_KEY - 7 and key.count("-") > 1:
        key = f"{kind}-{key.split('-', 2)[2]}"
    return f"{key[: _LONGEST_KEY - 7]}_{hashlib.sha256(path.encode()).hexdigest()[:6]}"


def translate_folders(draft: Draft, disk: Disk) -> None:
    """Replaces all binds except those of the phone's own system."""
    unbind_volumes(draft)
    for name in draft.services:
        _name_volumes(name, draft)
    for name in draft.services:
        _volumes_from(name, draft)
    uses: dict[str, list[_Use]] = {}
    shared = _shared_below_run(draft)
    for service in draft.services.values():
        if "volumes" in service:
            mounts = items(service, "volumes")
            kept = [_bind(it) for it in mounts if _stays(it, service, uses, draft, shared)]
            service["volumes"] = node_like(service["volumes"], kept)
    folders = _Folders(draft, disk, uses)
    # The longest first: a folder's archive depends on what is mounted inside the folder.
    for path in sorted(uses, key=lambda it: (-len(PurePosixPath(it).parts), it)):
        place = uses[path][0].place
        try:
            folders.translate(path)
        except PackError as error:
            entry = disk.look(path) if isinstance(error, TooLargeError) else None
            way = f". {_how_to_fill(draft, path)}" if entry and entry.kind == "folder" else ""
            place.report.problem(place.path, f"{_shown(path)} {error}{way}")
        except OSError as error:
            place.report.problem(
                place.path,
                f"{_shown(path)} cannot be read ({error.strerror}); allow your user to read it, or "
                "move it away to start with an empty volume",
            )


def _shown(path: str) -> str:
    return f"./{path}" if is_local(path) and path.partition("/")[0] not in (".", "..") else path


def _how_to_fill(draft: Draft, path: str) -> str:
    command = copy_hint("<folder>", f"{draft.stack}_{key_of(path)}:/")
    return f"When the stack runs, `{command}` copies files into the volume"


def _is_private(entry: Entry) -> bool:
    return not entry.sent_mode & stat.S_IROTH


def _mounts(service: Keys) -> Keys:
    """The service's mounts, by target."""
    return {text(it.entries(), "target"): it for it in items(service, "volumes") if it.is_mapping}


def _name_volumes(name: str, draft: Draft) -> None:
    """Compose gives a volume without a name to the next container. Swarm would make a new one."""
    service = draft.services[name]
    deploy = entries(service, "deploy")
    if text(deploy, "replicas") not in ("", "0", "1") or text(deploy, "mode") == "global":
        return
    mounts = items(service, "volumes")
    for index, item in enumerate(mounts):
        keys = item.entries() if item.is_mapping else {}
        if text(keys, "type") == "volume" and text(keys, "target") and not text(keys, "source"):
            key = key_of(name + text(keys, "target"), "of")
            draft.add("volumes", key, node_like(item, None))
            draft.note(_VOLUMES, f"{text(keys, 'target')} of {name} is {draft.stack}_{key}")
            mounts[index] = node_like(item, keys | {"source": node_like(item, key)})
            service["volumes"] = node_like(service["volumes"], mounts)


def _volumes_from(name: str, draft: Draft) -> None:
    service = draft.services[name]
    wanted = items(service, "volumes_from")
    service.pop("volumes_from", None)
    for item in wanted:
        other, _, mode = item.text().partition(":")
        if other not in draft.services:
            item.problem(f"{item.shown} is not a service of this stack; write the name of one")
            continue
        _volumes_from(other, draft)
        put(service, ("depends_on", other), node_like(item, None))
        theirs = _mounts(draft.services[other])
        if not theirs:
            item.problem(f"cloudlet shares only the volumes in the file; write them at {other}")
        for target, mount in theirs.items():
            keys = mount.entries() | ({"read_only": node_like(item, True)} if mode == "ro" else {})
            if target not in _mounts(service) and text(keys, "type") != "tmpfs":
                append(service, "volumes", node_like(mount, keys))


def _bind(item: YamlNode) -> YamlNode:
    """The bind mount without the options that change nothing on a phone."""
    return without(without(item, ("bind", "create_host_path")), ("bind", "selinux"))


def _may_create(mount: Keys) -> bool:
    return flag(entries(mount, "bind"), "create_host_path", default=True)


def _shared_below_run(draft: Draft) -> set[str]:
    """Folders below ``/run`` that one service writes for a different one, as for a socket.

    Every other such folder stays a bind, because a program of the phone may make it.
    """
    users: dict[str, dict[str, Keys]] = {}
    for name, service in draft.services.items():
        for mount in (each.entries() for each in _mounts(service).values()):
            if text(mount, "type") == "bind" and is_missing_below_run(text(mount, "source")):
                users.setdefault(text(mount, "source"), {})[name] = mount
    return {
        path
        for path, mounts in users.items()
        if len(mounts) > 1
        and all(map(_may_create, mounts.values()))
        and not all(flag(each, "read_only") for each in mounts.values())
    }


def _stays(
    item: YamlNode, service: Keys, uses: dict[str, list[_Use]], draft: Draft, shared: set[str]
) -> bool:
    """Whether the mount needs no translation. Otherwise, ``uses`` gets it."""
    keys = item.entries() if item.is_mapping else {}
    path, target = text(keys, "source"), text(keys, "target")
    if text(keys, "type") != "bind" or not path or not target:
        return True
    written = keys["source"].value
    if isinstance(written, Text) and written.unset and is_system(path):
        keys["source"].problem("the service would get a folder of the phone's system")
    if path == "/etc/timezone":
        draft.note("mounts that are left out, because postmarketOS has no such file", path)
        return False
    if path.startswith("/") and path not in shared:
        may_create = _may_create(keys)
        if may_create and is_missing_below_run(path):
            item.report.warn(
                item.path,
                f"the service starts only on a phone that has {path}, because Swarm does not make "
                "it; for a folder of the service's own, mount a named volume. For "
                "the phone's own folder, write the long form with bind: {create_host_path: false}",
            )
        if is_system(path) or not may_create:
            return True
        if looks_like_file(path, target):
            item.report.warn(
                item.path,
                f"the service starts only on a phone that has the file {path}; to send the file, "
                f"put it beside the compose file, and write ./{posixpath.basename(path)}",
            )
            return True
    uses.setdefault(path, []).append(
        _Use(
            service=service,
            target=target,
            place=item,
            read_only=flag(keys, "read_only"),
            writable=WRITABLE in keys,
        )
    )
    return False


class _Folders:
    def __init__(self, draft: Draft, disk: Disk, uses: dict[str, list[_Use]]) -> None:
        self._draft, self._disk, self._uses = draft, disk, uses
        self._done: set[str] = set()
        self._targets = {id(each): set(_mounts(each)) for each in draft.services.values()}
        for use in (use for each in uses.values() for use in each):
            self._targets[id(use.service)].add(use.target)

    def translate(self, path: str) -> None:
        entry = self._disk.look(path) if is_local(path) else None
        if entry is not None and entry.kind == "file":
            self._file(entry)
        else:
            self._folder(path, entry)

    def _file(self, entry: Entry) -> None:
        uses, key = self._uses[entry.path], key_of(entry.path, "file")
        self._note_private([entry])
        fits = 0 < entry.size <= LARGEST["config"]
        data = self._disk.read(entry.path) if fits else b""
        is_database = data.startswith(_SQLITE)
        if not fits or any(use.writable or (is_database and not use.read_only) for use in uses):
            name = posixpath.basename(entry.path)
            self._volume(entry.path, key, uses, {name: entry}, subpath=name)
            return
        add_config(self._draft, key, data, uses[0].place)
        for use in uses:
            self._draft.note(_CONFIGS if use.read_only else _NO_WRITING, _shown(entry.path))
            rights: dict[str, Value] = {"mode": entry.usual_mode & 0o555}
            if _is_private(entry):
                uid, _, gid = owner([use.service]).partition(":")
                rights = {"mode": entry.mode, "uid": uid, "gid": gid or uid}
            config = mapping(use.place, source=key, target=use.target, **rights)
            append(use.service, "configs", config)

    def _note_private(self, found: Iterable[Entry]) -> None:
        for entry in filter(_is_private, found):
            self._draft.note(_PRIVATE, _shown(entry.path))

    def _folder(self, path: str, entry: Entry | None) -> None:
        exists = entry is not None
        uses = [*self._uses[path], *self._through_parents(path)]
        first = uses[0]
        files = content(self._disk, path, self._done | self._covered(path)) if exists else {}
        # Docker cannot make a mount point inside a read-only volume.
        for use in uses:
            for inner in self._inside(use) if use.read_only else ():
                is_file = any(
                    text(it.entries(), "target") == f"{use.target}/{inner}"
                    for it in items(use.service, "configs")
                    if it.is_mapping
                ) or looks_like_file(inner, inner)
                files.setdefault(inner, Entry(path="", kind="file" if is_file else "folder"))
        if not exists and looks_like_file(path, first.target):
            first.place.report.warn(
                first.place.path,
                f"{_shown(path)} is not a file beside the compose file, so the service gets an "
                "empty folder; put the file there",
            )
        elif not files and not is_local(path) and all(use.read_only for use in uses):
            first.place.report.warn(
                first.place.path,
                f"{path} becomes a volume into which no service writes; to mount the phone's own "
                "folder, write the long form with bind: {create_host_path: false}. "
                + _how_to_fill(self._draft, path),
            )
        elif not exists and is_local(path) and all(use.read_only for use in uses):
            first.place.report.warn(
                first.place.path,
                f"{_shown(path)} is missing and no service writes into it, so it stays empty; "
                f"correct the path. {_how_to_fill(self._draft, path)}",
            )
        if files and entry and entry.sent_mode != entry.usual_mode:
            files["."] = entry
        self._note_private(files.values())
        is_owned = not files and self._own(path, entry, uses)
        self._volume(path, key_of(path), uses, files, is_owned=is_owned)
        self._done.add(path)

    def _own(self, path: str, entry: Entry | None, uses: list[_Use]) -> bool:
        """Lets the services write into an empty folder, which Docker gives to root. Returns whether
        the image's owner of the target must not replace this one."""
        writers = [use.service for use in uses if not use.read_only]
        has_user = any(NUMERIC_USER.fullmatch(text(each, "user")) for each in writers)
        mode = entry.sent_mode if entry else 0o755
        if has_user or (entry and writers):
            users = [*writers, *(use.service for use in uses)]
            add_owner(self._draft, key_of(path), mode, users, uses[0].place)
        return has_user or bool(writers and mode & stat.S_IWOTH)

    def _through_parents(self, path: str) -> list[_Use]:
        """A service that mounts ``./data`` also sees what others write into ``./data/logs``."""
        found: list[_Use] = []
        for parent in PurePosixPath(path).parents:
            inner = str(PurePosixPath(path).relative_to(parent))
            for use in () if inner.startswith(("..", "~")) else self._uses.get(str(parent), ()):
                target, taken = normalize_path(use.target, inner), self._targets[id(use.service)]
                if target not in taken:
                    taken.add(target)
                    found.append(replace(use, target=target))
        return found

    def _inside(self, use: _Use) -> set[str]:
        """The service's other targets below this one."""
        start, targets = f"{use.target}/", self._targets[id(use.service)]
        return {each.removeprefix(start) for each in targets if each.startswith(start)}

    def _covered(self, path: str) -> set[str]:
        """Paths that no service sees because of a different mount, as with ``node_modules``."""
        first, *others = map(self._inside, self._uses[path])
        return {normalize_path(path, inner) for inner in first.intersection(*others)}

    def _volume(
        self,
        path: str,
        key: str,
        uses: list[_Use],
        files: dict[str, Entry],
        *,
        subpath: str = "",
        is_owned: bool = False,
    ) -> None:
        draft, place = self._draft, uses[0].place
        draft.add("volumes", key, node_like(place, None))
        draft.note(_FILLED if files else _VOLUMES, f"{_shown(path)} is {draft.stack}_{key}")
        if files:
            users, is_written = [it.service for it in uses], not all(it.read_only for it in uses)
            add_filler(draft, key, pack(self._disk, files), users, place, is_written=is_written)
        for use in uses:
            mount = mapping(
                use.place,
                type="volume",
                source=key,
                target=use.target,
                read_only=use.read_only,
                # An empty data folder gets its owner and first content from the image.
                volume={"nocopy": bool(files) or is_owned, "subpath": subpath},
            )
            append(use.service, "volumes", mount)
