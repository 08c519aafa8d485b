"""Finds the data that has neither scheduled backups nor a recent backup file.

The phones record when a backup file got each volume, so that every computer gives the same answer.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping

from cloudlet.operations.labs import DeployedLab, RecordedLab
from cloudlet.operations.problems import Problem
from cloudlet.operations.volumes import conflicts
from components.base.durations import format_duration
from components.compose.storage import leaves_volume
from components.config import LabConfig
from components.project.hints import hint
from components.project.program_terms import setting_name
from components.remote.parallel import query_reachable
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_objects import ServiceObject
from components.services.one_off import written_data
from components.storage.volumes import on_phones

SCRIPT = "saved_volumes.sh"
RECENT_SECONDS = 7 * 86400


def relies_on_files(lab: LabConfig) -> bool:
    """Returns whether the phones make no backups, although the lab has not declined them."""
    if lab.backup is None:
        return not lab.declines_backup
    return lab.backup.is_default and len(lab.phones) == 1


def record(
    lab: DeployedLab, saved: Collection[tuple[str, str]], made: float, echo: Callable[[str], None]
) -> None:
    """Tells each phone which of its volumes a backup file of the Unix time ``made`` has.
    ``saved`` has (volume, phone) pairs."""
    if not relies_on_files(lab.configured):
        return
    for phone in sorted({phone for _, phone in saved}):
        volumes = [volume for volume, holder in saved if holder == phone]
        try:
            on_phones.run(lab.hosts[phone], SCRIPT, "mark", str(int(made)), *volumes)
        except PhoneError as error:
            echo(f"warning: `{hint('status')}` will not know of this backup: {error}")


def collect(lab: RecordedLab) -> dict[str, int]:
    """Returns, for each volume with data, the Unix time of its last backup file, or 0."""
    if not relies_on_files(lab.configured):
        return {}
    stored = conflicts.readable(lab.recorded.volumes)
    used = [volume for group in conflicts.groups_of(stored) for volume in group.volumes]
    homes: Mapping[str, Collection[str]] = stored.get("homes") or {}

    def ask(host: Host) -> str:
        own = [volume for volume in used if host.name in homes.get(volume, [host.name])]
        return on_phones.run(host, SCRIPT, "list", *own) if own else ""

    lines = "\n".join(query_reachable(ask, lab.hosts).values()).splitlines()
    return {name: int(made) for name, made in map(str.split, filter(None, lines))}


def problems(lab: LabConfig, saved: Mapping[str, int], now: float) -> Iterator[Problem]:
    """Yields one problem for all volumes whose last backup file is old or missing."""
    late = sorted(volume for volume, made in saved.items() if now - made > RECENT_SECONDS)
    if not late:
        return
    by_phones = (
        "A second phone would keep backups automatically"
        if len(lab.phones) == 1
        else f"`{hint('up')}` lets the phones back each other up"
    )
    yield Problem(
        kind="no-backup",
        subject=late[0],
        message=f"{', '.join(late)}: no backup from the last {format_duration(RECENT_SECONDS)}, "
        f"so this data is lost with its phone; `{hint('backup')}` saves it in a file. {by_phones}. "
        f"If the data needs no backup, write {setting_name('cloudlet:backup: false')}",
    )


def bind_mounts(lab: LabConfig, services: Iterable[ServiceObject]) -> Iterator[str]:
    """Yields a note for each folder of a phone in which a service keeps data. It is no problem,
    because the user may back it up in a different way."""
    if lab.declines_backup:
        return
    for spec in (service["Spec"] for service in services):
        paths = [mount.get("Source", "") for mount in written_data(spec) if mount["Type"] == "bind"]
        if paths and not leaves_volume(spec.get("Labels") or {}):
            yield (
                f"no backup has {' or '.join(paths)}, a bind mount of {spec['Name']}; copy those "
                "files yourself, or keep them in a volume"
            )
