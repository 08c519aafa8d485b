"""Compares folders that Pulumi's state does not show, as after `down`, with what the phones have.

A release has a different volume than a mirror or an import. So with the wrong role, the services
would start without the files that they had.
"""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from components.compose.folders import listing
from components.compose.folders.data_folders import (
    KEEP_FILE,
    ROLE,
    DataFolder,
    FolderRole,
    Versions,
)
from components.compose.report import one_line
from components.project import run_options
from components.project.hints import hint
from components.remote.parallel import query_all
from components.remote.ssh import Host, PhoneError
from components.storage.backups.backup_keys import NO_KEY
from components.storage.volumes import advice, inventory, on_phones

from .kept_files import versions
from .mirror_plan import parse_list
from .receipts import Receipts

_SCRIPT = "folder_files.sh"


@dataclass(kw_only=True)
class _DeployedFolder:
    """A folder's files on one phone. ``source`` is their place, as `cp` takes it."""

    phone: str
    source: str
    role: FolderRole | None = None
    files: set[str] = field(default_factory=set[str])
    is_restored: bool = False


def refusals(
    folders: Sequence[DataFolder],
    hosts: Mapping[str, Host],
    receipts: Receipts,
    homes: Mapping[str, Sequence[str]],
    *,
    has_backups: bool = False,
) -> Iterator[str]:
    """Yields an error for each folder that would change its role unasked, or leave files behind.
    Raises PhoneError."""
    folders = [folder for folder in folders if folder.release_volume not in run_options.pruned()]
    answers = _ask(folders, hosts if folders else {})
    for folder in folders:
        is_release = folder.role is FolderRole.RELEASE
        deployed = _parse(folder, answers)
        silent = [phone for phone in homes.get(folder.plain_volume, ()) if phone not in answers]
        if is_release and silent:
            error = (
                f"{silent[0]} may have more files of {folder.path}, but has not listed them; "
                f"switch it on if it does not answer, or {_prune_advice(folder)}"
            )
        elif is_release and has_backups and answers and not deployed:
            error = _only_in_backup(folder, hosts, min(answers))
        else:
            error = _changed_role(folder, deployed)
        if not error:
            error = _left_behind(folder, deployed, hosts, receipts)
        if error:
            yield one_line(error)


def had_here(folder: DataFolder) -> Versions:
    """Returns the files that this computer has of the folder, or has just deleted."""
    # A deleted file stays deleted if this rollout fails.
    return {**folder.deleted, **versions(folder.list_files() if folder.list_files else {})}


def _ask(folders: Sequence[DataFolder], hosts: Mapping[str, Host]) -> Mapping[str, str]:
    """Returns the list of each phone that answers. Raises PhoneError if none does. One is enough
    for a release, which every phone has; the caller checks for the phone of a mirror."""

    def list_on(host: Host) -> str:
        # A mirror may have millions of files, which matter only if a release takes its place.
        replaced = [folder.plain_volume for folder in folders if folder.role is FolderRole.RELEASE]
        staying = [
            folder.plain_volume for folder in folders if folder.role is not FolderRole.RELEASE
        ]
        releases = [folder.release_volume for folder in folders]
        return on_phones.run(host, _SCRIPT, "list", *replaced, *releases, "--", *staying)

    answers = query_all(list_on, hosts)
    printed = {phone: text for phone, text in answers.items() if isinstance(text, str)}
    if answers and not printed:
        error = answers[min(answers)]
        raise PhoneError(f"cannot tell which files {folders[0].path} has on the phones: {error}")
    return printed


def _parse(folder: DataFolder, answers: Mapping[str, str]) -> list[_DeployedFolder]:
    copies: dict[tuple[str, str], _DeployedFolder] = {}
    for phone, printed in sorted(answers.items()):
        for line in printed.split("\n"):
            if not line.startswith(f"{folder.plain_volume} "):
                continue
            _, source, fact = line.split(" ", 2)
            copy = copies.setdefault((phone, source), _DeployedFolder(phone=phone, source=source))
            if fact == f"./{KEEP_FILE}":
                copy.is_restored = True
            elif fact.startswith("./"):
                copy.files.update(filter(listing.is_sent, [fact.removeprefix("./")]))
            else:
                copy.role = FolderRole(fact)
    return [*copies.values()]


def _changed_role(folder: DataFolder, deployed: Sequence[_DeployedFolder]) -> str:
    """Returns an error if the rules for a new folder contradict the phones. Between an import and a
    mirror, which share their volume, ``steps.py`` follows the phones without a question."""
    if not folder.has_default_role:
        return ""
    release = next((copy for copy in deployed if copy.role is FolderRole.RELEASE), None)
    other = next(
        (copy for copy in deployed if copy.role in (FolderRole.IMPORT, FolderRole.MIRROR)), None
    )
    as_release = folder.mount_line(FolderRole.RELEASE)
    if folder.role is FolderRole.RELEASE and other and other.role and other.files:
        error = _keep_role_advice(folder, other.phone, other.role)
        if release:
            error += f". It has also been a release; if that was its last role, write {as_release}"
        return error
    if folder.role is FolderRole.RELEASE or not release or not folder.may_be_release:
        return ""
    # Making a release writable has always made it a mirror.
    if other and folder.is_written:
        return ""
    return (
        f"{_keep_role_advice(folder, release.phone, FolderRole.RELEASE)}. For a folder that "
        f"services may write and backups cover, write {folder.mount_line(FolderRole.MIRROR)}"
    )


def _keep_role_advice(folder: DataFolder, phone: str, role: FolderRole) -> str:
    return (
        f"{folder.path} has the role {role} on {phone}, but would now get the role {folder.role}. "
        f"To keep its role, write {ROLE}: {role} at its mount ({folder.mount.place}): "
        f"{folder.mount_line(role)}"
    )


def _left_behind(
    folder: DataFolder,
    deployed: Sequence[_DeployedFolder],
    hosts: Mapping[str, Host],
    receipts: Receipts,
) -> str:
    """Returns an error if a phone has files, or a service's edits, that this computer never had."""
    # A mirror's volume outlasts its conversion to a release, with older versions of the same files.
    releases_first = sorted(deployed, key=lambda copy: copy.role is not FolderRole.RELEASE)
    for copy in releases_first:
        if not copy.files:
            continue
        had = [had_here(folder)]
        # After a restore, this computer's receipts do not count.
        if folder.has_files and not copy.is_restored:
            had += [
                receipts.of_own(volume).had
                for volume in (folder.plain_volume, folder.release_volume)
            ]
        if lacking := sorted(copy.files.difference(*had)):
            return _fetch_advice(folder, copy, f"files that {copy.phone} has", lacking)
        if copy.role is not FolderRole.RELEASE and (edited := _edited(folder, hosts[copy.phone])):
            return _fetch_advice(folder, copy, f"the changes of files on {copy.phone}", edited)
    return ""


def _edited(folder: DataFolder, host: Host) -> list[str]:
    """Returns the files that a service has changed, and that differ from this computer's."""
    printed = on_phones.run(host, _SCRIPT, "written", folder.plain_volume)
    here = had_here(folder)
    written = parse_list(printed.encode(errors="surrogateescape"))
    sent = filter(listing.is_sent, written)
    return sorted(name for name in sent if written[name].isdisjoint(here.get(name, ())))


def _fetch_advice(folder: DataFolder, copy: _DeployedFolder, what: str, names: list[str]) -> str:
    fetch = hint("cp", from_=copy.source, to=f"{folder.plain_volume}-files", phone=copy.phone)
    keep = f"fetch them with `{fetch}` and add them to the folder"
    if copy.role is not FolderRole.RELEASE:
        keep += f", or write {ROLE}: {copy.role or FolderRole.MIRROR} at its mount"
    return (
        f"{folder.path} lacks {what}, such as {names[0]} ({len(names)} in all). To keep them, "
        f"{keep}. `{hint('up', prune=folder.release_volume)}` deploys without them"
    )


def _only_in_backup(folder: DataFolder, hosts: Mapping[str, Host], asked: str) -> str:
    """Returns an error if the folder was a mirror on a lost phone. A clone lacks the ignored files
    that made it one."""
    try:
        try:
            copy = inventory.newest_scheduled(hosts, asked, folder.plain_volume)
        except PhoneError as error:
            if NO_KEY in str(error):
                raise
            # A phone that is off must not block a new folder.
            copy = inventory.newest_scheduled(hosts, asked, folder.plain_volume, only_away=True)
    except PhoneError as error:
        # That a backup exists is all that this check needs to know.
        if NO_KEY in str(error):
            return _mirror_advice(folder, "a scheduled backup")
        return f"{folder.path} may have more files in a backup. {error}. {_prune_advice(folder)}"
    return "" if copy is None else _mirror_advice(folder, advice.describe(copy))


def _mirror_advice(folder: DataFolder, backup: str) -> str:
    return (
        f"{folder.path} may lack files of {backup}. To restore them, write "
        f"{ROLE}: mirror at its mount, and run `{hint('up')}`. The mount ({folder.mount.place}) "
        f"then reads {folder.mount_line(FolderRole.MIRROR)}. {_prune_advice(folder)}"
    )


def _prune_advice(folder: DataFolder) -> str:
    return f"`{hint('up', prune=folder.release_volume)}` deploys only this computer's files"
