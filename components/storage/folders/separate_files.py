"""Keeps a file that is about to share its folder's volume from leaving its own volume behind.

Volumes outlast Pulumi's record of them, as after `down`, so only the phones know of them.
"""

from collections.abc import Iterator, Mapping, Sequence

from components.compose.folders.data_folders import DataFolder, FolderRole, SharedFile
from components.compose.report import one_line
from components.project.hints import hint
from components.remote.parallel import query_all
from components.remote.ssh import Host, PhoneError
from components.storage.volumes import in_swarm, on_phones

from .importer import Manager


def check(folders: Sequence[DataFolder], hosts: Mapping[str, Host], manager: Manager) -> str:
    """Returns why the folders' newly shared files may not be deployed; empty if they may."""
    files = [file for folder in folders for file in folder.newly_shared]
    try:
        with manager() as engine:
            down, homes = in_swarm.phones_down(engine), in_swarm.homes(engine)
        # A phone that is down would cost a timeout.
        running = {name: host for name, host in hosts.items() if name not in down}
        return "\n".join(refusals(files, running, homes))
    except PhoneError as error:
        return str(error)


def refusals(
    files: Sequence[SharedFile], hosts: Mapping[str, Host], homes: Mapping[str, Sequence[str]]
) -> Iterator[str]:
    """Yields an error for each file whose own volume has data, or may have. Raises PhoneError."""
    answers = _list_own_volumes(files, hosts)
    for file in files:
        for volume in file.own_volumes:
            silent = [phone for phone in homes.get(volume, ()) if phone not in answers]
            filled = [phone for phone, printed in answers.items() if f"{volume}:/ ./" in printed]
            if phones := [*filled, *silent]:
                is_import = any(f"{volume}:/ import" in printed for printed in answers.values())
                role = FolderRole.IMPORT if is_import else FolderRole.MIRROR
                yield one_line(
                    f"{file.path} has its own volume on {min(phones)}, but would now share that "
                    f"of its folder. To keep its data, write its mount ({file.mount.place}) as "
                    f"{file.separate_mount(role)}. To share the folder's file instead, run "
                    f"`{hint('delete-volume', volume=volume)}`"
                )


def _list_own_volumes(files: Sequence[SharedFile], hosts: Mapping[str, Host]) -> dict[str, str]:
    """Returns the list of each phone that answers. Raises PhoneError if none does."""
    volumes = [volume for file in files for volume in file.own_volumes]
    answers = query_all(
        lambda host: on_phones.run(host, "folder_files.sh", "list", *volumes), hosts
    )
    printed = {phone: text for phone, text in answers.items() if isinstance(text, str)}
    if answers and not printed:
        error = answers[min(answers)]
        raise PhoneError(f"cannot tell whether {files[0].path} has its own volume: {error}")
    return printed
