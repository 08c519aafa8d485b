"""Keeps a folder's new version from dropping files that this computer never had."""

import base64
import re
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, partial

from components.compose.data_folders import (
    KEEP_FILE,
    RELEASE_SUFFIX,
    ROLE,
    DataFolder,
    FolderRole,
    Versions,
)
from components.compose.report import one_line
from components.project import run_options
from components.project.hints import copy_hint, hint
from components.project.saved_state import SavedResource
from components.remote.parallel import query_reachable
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import name_of, nodes_by_id
from components.remote.swarm_objects import NodeObject
from components.volumes import advice, in_swarm, inventory, on_phones

from .importer import Manager
from .kept_files import Receipt, versions
from .last_deployment import LastDeployment, archive_parts
from .receipts import Receipts

# https://github.com/moby/moby/pull/47711
_FIRST_WITH_SUBPATH = (26, 1)
State = Callable[[], Sequence[SavedResource] | None]


def with_history(last: LastDeployment, receipts: Receipts, decrypted: State) -> LastDeployment:
    """Adds what this computer had of each folder, and a release's deployed files."""
    folders, options = dict(last.folders), run_options.current()
    for volume, known in folders.items():
        if known.role is FolderRole.MIRROR and volume not in last.borrowed:
            receipt = receipts.of_own(volume)
            folders[volume] = replace(known, is_complete=bool(receipt.had) and not receipt.kept)
        elif known.role is FolderRole.RELEASE:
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
    if folder.has_files and receipts.read(folder).had != (had := _had(folder)):
        receipts.write(folder, Receipt(had=had))


def _had(folder: DataFolder) -> Versions:
    # A deleted file stays deleted if this rollout fails.
    return {**folder.deleted, **versions(folder.list_files() if folder.list_files else {})}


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
    released = [it for it in folders if it.role is FolderRole.RELEASE]
    for folder in (it for it in released if it.is_expected and not it.is_chosen):
        return one_line(
            f"{folder.path} has no data to import on this computer; run `{hint('up')}` where the "
            "data is, or remove the folder from the stack's imports in the lab's file"
        )
    try:
        with manager() as engine:
            nodes, down = nodes_by_id(engine).values(), in_swarm.phones_down(engine)
            homes = in_swarm.homes(engine)
        # A phone that is down would cost a timeout.
        up = {name: it for name, it in hosts.items() if name not in down}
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
                f"{', '.join(it.path for it in folders)} need 26.1; run `{hint('upgrade')}`, or "
                f"write {ROLE}: mirror at each mount"
            )
    return ""


def refusals(
    folders: Iterable[DataFolder],
    hosts: Mapping[str, Host],
    receipts: Receipts,
    homes: Mapping[str, Sequence[str]],
    *,
    has_backups: bool = False,
) -> Iterator[str]:
    """Yields an error for each folder that would leave files on a phone behind: those of a version
    that Pulumi's state does not show, as after `down`, or of a mirror that becomes a release."""
    named = {it.volume.removesuffix(RELEASE_SUFFIX): it for it in folders}
    asked = [it + RELEASE_SUFFIX for it in named if it + RELEASE_SUFFIX not in run_options.pruned()]
    mirrors = {name: it for name, it in named.items() if it.volume in asked}
    answers = query_reachable(
        lambda it: on_phones.run(it, "folder_files.sh", *mirrors, *asked), hosts
    )
    for volume, folder in mirrors.items():
        for phone in (it for it in homes.get(volume, ()) if it not in answers):
            yield one_line(
                f"{phone} may have more files of {folder.path}, but does not answer; switch it on, "
                f"or `{hint('up', prune=folder.volume)}` deploys only this computer's files"
            )
    found: dict[tuple[str, str], tuple[str, set[str]]] = {}
    for phone, printed in answers.items():
        for volume, source, name in (it.split(" ", 2) for it in printed.split("\n") if it):
            found.setdefault((volume, source), (phone, set()))[1].add(name.removeprefix("./"))
    if has_backups and answers:
        for volume in sorted(mirrors.keys() - {volume for volume, _ in found}):
            yield from _only_in_backup(volume, mirrors[volume], hosts, min(answers))
    for (volume, source), (phone, names) in found.items():
        folder, release = named[volume], volume + RELEASE_SUFFIX
        # After a restore, which leaves KEEP_FILE, this computer's receipt does not count.
        own = (volume, release) if folder.has_files and KEEP_FILE not in names else ()
        more = sorted(
            names.difference([KEEP_FILE], _had(folder), *(receipts.of_own(it).had for it in own))
        )
        if more:
            fetch = hint("cp", from_=source, to=f"{volume}-files", phone=phone)
            stays = f", or write {ROLE}: mirror at its mount" * (source == f"{volume}:/")
            yield one_line(
                f"{folder.path} lacks files that {phone} has, such as {more[0]} ({len(more)} in "
                f"all). To keep them, fetch them with `{fetch}` and add them to the folder{stays}. "
                f"`{hint('up', prune=release)}` deploys without them"
            )


def _only_in_backup(
    volume: str, folder: DataFolder, hosts: Mapping[str, Host], asked: str
) -> Iterator[str]:
    """Yields an error if the folder was a mirror on a lost phone. A clone lacks the ignored files
    that made it one."""
    without = f"`{hint('up', prune=folder.volume)}` deploys only this computer's files"
    newest = partial(inventory.newest_scheduled, hosts, asked, volume)
    try:
        try:
            copy = newest()
        except PhoneError:
            # A phone that is off must not block a new folder.
            copy = newest(only_away=True)
    except PhoneError as error:
        yield one_line(f"{folder.path} may have more files in a backup. {error}. {without}")
        return
    if copy:
        yield one_line(
            f"{folder.path} may lack files of {advice.describe(copy)}. To restore them, write "
            f"{ROLE}: mirror at its mount, and run `{hint('up')}`. {without}"
        )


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
