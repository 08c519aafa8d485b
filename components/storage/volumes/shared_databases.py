"""Looks for a database among the files that several tasks are about to write."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import partial

from components.compose import StackSpec
from components.placement import writers
from components.placement.writers import SharedFolder
from components.remote.parallel import query_all
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_objects import ServiceSpec
from components.storage.files import databases
from components.storage.files.entries import shown

from . import contents


def refusals(
    spec: StackSpec,
    shared: Iterable[SharedFolder],
    hosts: Mapping[str, Host],
    homes: Mapping[str, Sequence[str]],
    deployed: Iterable[ServiceSpec],
) -> list[str]:
    """Returns a line for each service that would write a database beside a second task. ``hosts``
    has the phones that are not down."""
    replicas = {
        one["Name"]: one["Mode"].get("Replicated", {}).get("Replicas", 1) for one in deployed
    }
    lines: list[str] = []
    for folder in shared:
        names, is_complete = _on_phones(folder, hosts, homes)
        found = [
            name
            for name in (*names, *_mirrored(folder, spec))
            if not folder.twin or databases.is_of_server(name)
        ]
        # A phone that is off must not fail an `up` that adds no writer.
        is_shared = replicas.get(f"{spec.name}_{folder.service.name}", 0) > (not folder.twin)
        if found:
            lines.append(writers.refusal_for(folder, spec, f"has a database ({shown(min(found))})"))
        elif not is_complete and not is_shared:
            reason = "may have a database, which no phone can check now"
            lines.append(writers.refusal_for(folder, spec, reason))
    return [*dict.fromkeys(lines)]


def _on_phones(
    folder: SharedFolder, hosts: Mapping[str, Host], homes: Mapping[str, Sequence[str]]
) -> tuple[list[str], bool]:
    """Returns the databases' files, and whether each phone that may have some has answered."""
    phones = homes.get(folder.source) or [*hosts]
    ask = partial(contents.database_files, source=folder.source, subpath=folder.subpath)
    answers = query_all(ask, {name: hosts[name] for name in phones if name in hosts}).values()
    lists = [answer for answer in answers if not isinstance(answer, PhoneError)]
    return [name for names in lists for name in names], len(lists) == len(phones)


def _mirrored(shared: SharedFolder, spec: StackSpec) -> Iterator[str]:
    """Yields the databases' files on this computer. A small mirror gets them only at its start."""
    for folder in spec.data_folders:
        if folder.volume == shared.source and folder.has_filler and folder.list_files:
            for path, file in folder.list_files().items():
                is_shared = f"{path}/".startswith(f"{shared.subpath}/".lstrip("/"))
                if is_shared and (file.content.is_sqlite or databases.is_of_server(path)):
                    yield path
