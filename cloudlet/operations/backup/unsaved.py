"""Finds the data that has no copy outside its phone: no scheduled backup, and no recent file.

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

from .backup_status import LastCopy

SCRIPT = "saved_volumes.sh"
RECENT_SECONDS = 7 * 86400


def relies_on_files(lab: LabConfig) -> bool:
    """Returns whether no scheduled backup leaves its phone, although the lab wants backups."""
    if lab.backup is None:
        return not lab.declines_backup
    return len(lab.phones) == 1 and not lab.backup.addresses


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
    if not (late := _late(saved, now)):
        return
    by_phones = (
        "A second phone or a NAS would keep such backups automatically"
        if len(lab.phones) == 1
        else f"`{hint('up')}` lets the phones back each other up"
    )
    yield Problem(
        kind="no-backup",
        subject=late[0],
        message=f"{', '.join(late)}: no backup from the last {format_duration(RECENT_SECONDS)} "
        f"outside its phone, so this data is lost with the phone; `{hint('backup')}` saves it in a "
        f"file. {by_phones}. If the data needs no backup, write "
        f"{setting_name('cloudlet:backup: false')}",
    )


def reminder(lab: RecordedLab, now: float) -> Iterator[str]:
    """Yields the line with which `up` asks a lab of one phone for a copy elsewhere, if needed."""
    if _late(collect(lab), now):
        yield (
            f"The data has no recent copy outside {', '.join(lab.hosts)}: run `{hint('backup')}`, "
            "or add a second phone or a NAS."
        )


def _late(saved: Mapping[str, int], now: float) -> list[str]:
    return sorted(volume for volume, made in saved.items() if now - made > RECENT_SECONDS)


def on_own_disk(lab: LabConfig, copied: Iterable[LastCopy]) -> Iterator[Problem]:
    """Yields a problem for each volume whose backups have not left its phone yet, although the lab
    now has a different destination."""
    if relies_on_files(lab):
        return
    for last in copied:
        if last.used and not last.failed and [*last.places] == [last.phone]:
            yield Problem(
                kind="no-backup",
                subject=last.volume,
                message=f"{last.volume}: its backups are only on {last.phone} itself, so they are "
                f"lost with that phone; it makes one elsewhere within minutes of `{hint('up')}`",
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
