"""Decides which bind mounts stay bind mounts in Swarm. ``folder_volumes.py`` converts the rest."""

import posixpath

from components.compose.data_folders import ROLE, FolderRole
from components.compose.node import YamlNode
from components.compose.substitution import Text
from components.compose.system_paths import is_missing_below_run, is_system, looks_like_file

from .bound_volumes import unbind_volumes
from .disk import Disk, is_local
from .draft import Draft
from .folder_facts import PathUse
from .folder_volumes import VOLUMES, FolderVolumes, key_of, mounts_by_target
from .imports import name_imports
from .long_forms import WRITABLE
from .nodes import Keys, append, entries, flag, items, node_like, put, text, without


def translate_folders(draft: Draft, disk: Disk) -> None:
    """Replaces all bind mounts by volumes or configs, except those of the phone's system paths."""
    unbind_volumes(draft)
    name_imports(draft, disk)
    for name in draft.services:
        _name_volumes(name, draft)
    for name in draft.services:
        _volumes_from(name, draft)
    uses: dict[str, list[PathUse]] = {}
    shared = _shared_below_run(draft)
    for name, service in draft.services.items():
        if "volumes" in service:
            mounts = items(service, "volumes")
            kept = [_bind(it) for it in mounts if _stays(it, name, uses, draft, shared)]
            service["volumes"] = node_like(service["volumes"], kept)
    FolderVolumes(draft, disk, uses).translate()


def _name_volumes(name: str, draft: Draft) -> None:
    """Names a service's anonymous volumes. Compose reuses them, but Swarm would create new ones."""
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
            draft.note(VOLUMES, f"{text(keys, 'target')} of {name} is {draft.stack}_{key}")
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
        theirs = mounts_by_target(draft.services[other])
        if not theirs:
            item.problem(f"cloudlet shares only the volumes in the file; write them at {other}")
        for target, mount in theirs.items():
            keys = mount.entries() | ({"read_only": node_like(item, True)} if mode == "ro" else {})
            if target not in mounts_by_target(service) and text(keys, "type") != "tmpfs":
                append(service, "volumes", node_like(mount, keys))


def _bind(item: YamlNode) -> YamlNode:
    return without(without(item, ("bind", "create_host_path")), ("bind", "selinux"))


def _may_create(mount: Keys) -> bool:
    return flag(entries(mount, "bind"), "create_host_path", default=True)


def _shared_below_run(draft: Draft) -> set[str]:
    """Returns the folders in ``/run`` through which services share files, such as a socket. Other
    folders in ``/run`` stay bind mounts, because a program on the phone may create them."""
    users: dict[str, dict[str, Keys]] = {}
    for name, service in draft.services.items():
        for mount in (each.entries() for each in mounts_by_target(service).values()):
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
    item: YamlNode, service: str, uses: dict[str, list[PathUse]], draft: Draft, shared: set[str]
) -> bool:
    """Returns whether Swarm gets the mount ``item`` unchanged. A bind mount that must become a
    volume or a Swarm config is added to ``uses``."""
    keys = item.entries() if item.is_mapping else {}
    path, target = text(keys, "source"), text(keys, "target")
    if ROLE in keys and (text(keys, "type") != "bind" or not is_local(path)):
        keys[ROLE].problem("is only for a bind mount of a relative path, such as ./data; remove it")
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
            item.warn(
                f"the service starts only on a phone that has {path}, because Swarm does not make "
                "it; for a folder of the service's own, mount a named volume. For "
                "the phone's own folder, write the long form with bind: {create_host_path: false}"
            )
        if is_system(path) or not may_create:
            return True
        if looks_like_file(path, target):
            item.warn(
                f"the service starts only on a phone that has the file {path}; to send the file, "
                f"put it beside the compose file, and write ./{posixpath.basename(path)}"
            )
            return True
    uses.setdefault(path, []).append(
        PathUse(
            service=draft.services[service],
            service_name=service,
            target=target,
            place=item,
            read_only=flag(keys, "read_only"),
            writable=WRITABLE in keys,
            role=FolderRole(keys[ROLE].choice(*map(str, FolderRole))) if ROLE in keys else None,
        )
    )
    return False
