"""Keeps a folder's new version from dropping files that this computer never had."""

import base64
import re
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial

from components.compose.folders.data_folders import ROLE, DataFolder, FolderRole
from components.compose.report import one_line
from components.project import run_options
from components.project.hints import copy_hint, hint
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import name_of, nodes_by_id
from components.remote.swarm_objects import NodeObject
from components.state.records import Saved
from components.storage.volumes import in_swarm

from .deployed_folders import had_here, refusals
from .importer import Manager
from .kept_files import Receipt
from .last_deployment import LastDeployment, archive_parts
from .receipts import Receipts

# https://github.com/moby/moby/pull/47711
_FIRST_WITH_SUBPATH = (26, 1)
State = Callable[[], Saved | None]


def with_history(last: LastDeployment, receipts: Receipts, decrypted: State) -> LastDeployment:
    """Adds what this computer had of each folder, and a release's deployed files."""
    folders, options = dict(last.folders), run_options.current()
    for volume, known in folders.items():
        if known.role is FolderRole.RELEASE:
            folders[volume] = replace(
                known,
                had=receipts.of_own(volume).had,
                may_remove_many=options.may_remove_many,
                is_pruned=volume in run_options.pruned(),
                archive=cache(partial(_archive, decrypted, volume, known.mark)),
            )
    return replace(last, folders=folders)


def record(folder: DataFolder, receipts: Receipts) -> None:
    """Records which of the version's files this computer has had."""
    if folder.has_files and receipts.read(folder).had != (had := had_here(folder)):
        receipts.write(folder, Receipt(had=had))


def _archive(decrypted: State, volume: str, version: str) -> bytes:
    return b"".join(map(base64.b64decode, archive_parts(decrypted() or (), volume, version)))


def check(
    folders: Sequence[DataFolder],
    hosts: Mapping[str, Host],
    manager: Manager,
    receipts: Receipts,
    *,
    has_backups: bool = False,
) -> str:
    """Returns why these new folders may not be deployed; empty if they may."""
    released = [folder for folder in folders if folder.role is FolderRole.RELEASE]
    for folder in (folder for folder in released if folder.is_expected and not folder.is_chosen):
        return one_line(
            f"{folder.path} has no data to import on this computer; run `{hint('up')}` where the "
            "data is, or remove the folder from the stack's imports in the lab's file"
        )
    try:
        with manager() as engine:
            nodes, down = nodes_by_id(engine).values(), in_swarm.phones_down(engine)
            homes = in_swarm.homes(engine)
        # A phone that is down would cost a timeout.
        up = {name: host for name, host in hosts.items() if name not in down}
        return old_engines(released, nodes) or "\n".join(
            refusals(folders, up, receipts, homes, has_backups=has_backups)
        )
    except PhoneError as error:
        return str(error)


def old_engines(folders: Sequence[DataFolder], nodes: Iterable[NodeObject]) -> str:
    """Returns an error if a node's Docker would mount all versions of a folder at once."""
    for node in nodes:
        version = node.get("Description", {}).get("Engine", {}).get("EngineVersion", "")
        if folders and () < tuple(map(int, re.findall(r"\d+", version))) < _FIRST_WITH_SUBPATH:
            return one_line(
                f"{name_of(node)} has Docker {version}, but the versions of "
                f"{', '.join(folder.path for folder in folders)} need 26.1; run "
                f"`{hint('upgrade')}`, or write {ROLE}: mirror at each mount"
            )
    return ""


def removal_note(folder: DataFolder, count: int) -> str:
    """Counts the files that a version removes, and says how to get them back."""
    fetch = copy_hint(f"{folder.volume}:/", f"{folder.volume}-files")
    return (
        f"{folder.volume}: the new version removes {count} of its files; for 30 days, "
        f"`{fetch}` fetches the old ones"
    )


def kept_warning(folder: DataFolder) -> str:
    """Returns the warning about the files that a version has taken over from the last one."""
    # The version also has the old content of files that this computer has edited since.
    target = f"{folder.volume}-files" if folder.has_files else folder.place
    fetch = copy_hint(f"{folder.volume}:/{folder.last_mark}/", target)
    remove = f", and `{hint('up', prune=folder.volume)}` removes them" * folder.has_files
    return (
        f"{folder.path} lacks deployed files, such as {folder.kept[0]} ({len(folder.kept)} in "
        f"all), so they stay; `{fetch}` fetches them{remove}"
    )
