"""Decides which bind mounts stay bind mounts in Swarm. ``folder_volumes.py`` converts the rest."""

import posixpath

from components.compose.node import YamlNode
from components.compose.substitution import Text
from components.compose.system_paths import is_missing_below_run, is_system, looks_like_file
from components.compose.translation.disk import Disk, is_local
from components.compose.translation.draft import Draft
from components.compose.translation.long_forms import WRITABLE
from components.compose.translation.nodes import (
    Keys,
    append,
    entries,
    flag,
    items,
    node_like,
    put,
    text,
    without,
)

from .bound_volumes import unbind_volumes
from .data_folders import ROLE, FolderRole, key_of
from .folder_facts import PathUse
from .folder_volumes import VOLUMES, FolderVolumes, mounts_by_target
from .imports import name_imports
from .shared_files import share_files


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
        if "volumes" not in service:
            continue
        unchanged: list[YamlNode] = []
        for mount in items(service, "volumes"):
            path = _bound_path(mount)
            if path == "/etc/timezone":
                draft.note("mounts that are left out, because postmarketOS has no such file", path)
            elif not path or (path not in shared and _is_on_the_phone(path, mount)):
                unchanged.append(_bind(mount))
            else:
                uses.setdefault(path, []).append(_use(mount, name, service))
        service["volumes"] = node_like(service["volumes"], unchanged)
    FolderVolumes(draft, disk, share_files(draft, disk, uses)).translate()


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
        for mount in (node.entries() for node in mounts_by_target(service).values()):
            if text(mount, "type") == "bind" and is_missing_below_run(text(mount, "source")):
                users.setdefault(text(mount, "source"), {})[name] = mount
    return {
        path
        for path, mounts in users.items()
        if len(mounts) > 1
        and all(map(_may_create, mounts.values()))
        and not all(flag(mount, "read_only") for mount in mounts.values())
    }


def _bound_path(mount: YamlNode) -> str:
    """Checks a mount, and returns its source if it is a complete bind mount."""
    keys = mount.entries() if mount.is_mapping else {}
    path, is_bind = text(keys, "source"), text(keys, "type") == "bind"
    # The loader asks for a missing type, and the role may be right once that is written.
    if ROLE in keys and "type" in keys and not (is_bind and is_local(path)):
        keys[ROLE].problem("is only for a bind mount of a relative path, such as ./data; remove it")
    if not (is_bind and path and text(keys, "target")):
        return ""
    written = keys["source"].value
    # Without its variable, ${DATA}/etc is /etc.
    if isinstance(written, Text) and written.unset and is_system(path):
        keys["source"].problem("the service would get a folder of the phone's system")
    return path


def _is_on_the_phone(path: str, mount: YamlNode) -> bool:
    """Returns whether a bind mount means the phone's own path. Warns if that may be missing."""
    keys = mount.entries()
    if not path.startswith("/"):
        return False
    if not _may_create(keys):
        return True
    if is_missing_below_run(path):
        mount.warn(
            f"the service starts only on a phone that has {path}, because Swarm does not make "
            "it; for a folder of the service's own, mount a named volume. For "
            "the phone's own folder, write the long form with bind: {create_host_path: false}"
        )
    if is_system(path):
        return True
    if looks_like_file(path, text(keys, "target")):
        mount.warn(
            f"the service starts only on a phone that has the file {path}; to send the file, "
            f"put it beside the compose file, and write ./{posixpath.basename(path)}"
        )
        return True
    return False


def _use(mount: YamlNode, name: str, service: Keys) -> PathUse:
    keys = mount.entries()
    return PathUse(
        service=service,
        service_name=name,
        target=text(keys, "target"),
        place=mount,
        read_only=flag(keys, "read_only"),
        writable=WRITABLE in keys,
        role=FolderRole(keys[ROLE].choice(*map(str, FolderRole))) if ROLE in keys else None,
    )
