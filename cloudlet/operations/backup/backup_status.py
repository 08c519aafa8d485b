"""Reports on the scheduled backups (restic snapshots) of volumes: their age, and what failed."""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import UTC, datetime

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.plural import count_of
from cloudlet.operations.problems import Problem
from cloudlet.terminal.tables import table
from components.base.durations import format_duration
from components.base.sizes import format_size
from components.config import LabConfig
from components.project.hints import hint
from components.project.program_terms import by_form
from components.remote.logins import connect
from components.remote.parallel import query_reachable
from components.remote.scripts import run_script
from components.remote.ssh import Host, PhoneError
from components.state.records import Saved
from components.state.storage import DeployedPasswords
from components.storage.backups import backup_keys, backup_lineage, lending, old_passwords
from components.storage.backups.backup_destinations import READ_SCRIPT, age, format_time, parse_time
from components.storage.volumes.decision import CLOCK_SKEW
from components.storage.volumes.on_phones import FILES_SECONDS

TIMEOUT_SECONDS = 30.0
# The user may have deleted data on purpose, so the warning about a smaller volume expires.
SHRINK_WARNING_SECONDS = 7 * 86400
NOTHING_YET = "These phones have made no backup yet; they begin within five minutes of `up`."
COLUMNS = ("volume", "of phone", "last copy", "copies on")
# How ``copies.sh`` says that a lab's only phone cannot keep a backup beside the volume.
NO_ROOM = "no room on its own disk"


@dataclass(frozen=True, kw_only=True)
class LastCopy:
    """A volume's last scheduled backup. ``made`` is the Unix time of the last success, or 0.

    ``places`` store backups of the volume. ``failed`` lists the destinations that did not get the
    last one, with the errors. ``lost`` are the phones that got it, but store none now. ``used`` is
    false if the volume is idle and backed up, or no longer in the lab. If the volume lost more
    than half of its data between two backups, ``shrank`` has their restic timestamps.
    """

    volume: str
    phone: str
    tried: int
    made: int
    places: Sequence[str]
    failed: str
    used: bool = True
    shrank: tuple[str, str] | None = None
    lost: Sequence[str] = ()
    has_failed_everywhere: bool = False

    @property
    def lacks_room(self) -> bool:
        """Whether the last backup was meant for the volume's own disk, and did not fit."""
        return self.failed.startswith(f"{self.phone}: {NO_ROOM}")


@dataclass(frozen=True, kw_only=True)
class CopyReport:
    """One phone's report on scheduled backups. ``kept`` has, by volume, the time of the newest
    backup that this phone stores. ``needed`` are the volumes that it uses, or knows as the lab's.
    """

    copied: Sequence[LastCopy]
    kept: Mapping[str, int]
    compared: Sequence[backup_lineage.Comparison] = ()
    needed: Sequence[str] = ()


def collect_reports(lab: DeployedLab) -> dict[str, CopyReport]:
    """Returns the report on scheduled backups of each reachable phone."""
    return query_reachable(_read_report, lab.hosts, TIMEOUT_SECONDS)


def why_none(lab: LabConfig) -> str:
    """Returns why a lab has no scheduled backups, to follow "because"."""
    if lab.declines_backup:
        return by_form(
            lab="the lab's file has cloudlet:backup: false",
            program="the deployed Swarm has backup=False",
        )
    return f"`{hint('up')}` has not scheduled them yet, which it does once the lab has a volume"


def unknown_on(lab: DeployedLab, reports: Mapping[str, CopyReport]) -> Iterator[str]:
    """Yields a line if a lab makes scheduled backups, and some phones gave no report."""
    if lab.configured.backup and (silent := [phone for phone in lab.hosts if phone not in reports]):
        yield f"The backups of any volumes on {', '.join(silent)} are unknown: there was no answer."


def _read_report(host: Host) -> CopyReport:
    return parse(host.name, run(host, "report"))


def run(
    host: Host, *arguments: str, seconds: float = TIMEOUT_SECONDS, passwords: lending.Passwords = ()
) -> str:
    """Runs ``read_copies.sh`` on a phone, and returns its output."""
    with connect(host) as session:
        return run_script(
            session, READ_SCRIPT, *arguments, settings=lending.settings(passwords), seconds=seconds
        )


def parse(phone: str, text: str) -> CopyReport:
    """Parses the output of ``read_copies.sh report``."""
    copied: list[LastCopy] = []
    kept: dict[str, int] = {}
    needed: list[str] = []
    for line in text.splitlines():
        kind, name, *rest = line.split("\t")
        if kind == "kept":
            kept[name] = int(rest[0])
        elif kind == "needed":
            needed.append(name)
        elif kind == "shrank":
            copied[-1] = replace(copied[-1], shrank=(rest[0], rest[1]))
        elif kind == "made":
            tried, made, places, failed, used = rest
            copied.append(
                LastCopy(
                    volume=name,
                    phone=phone,
                    tried=int(tried),
                    made=int(made or 0),
                    places=places.split(),
                    failed=failed,
                    used=used == "yes",
                    has_failed_everywhere=not places,
                )
            )
    return CopyReport(
        copied=copied, kept=kept, compared=[*backup_lineage.parse(phone, text)], needed=needed
    )


def newest(reports: Mapping[str, CopyReport], phones: Collection[str]) -> list[LastCopy]:
    """Returns each volume's latest scheduled backup among the reports of the lab's ``phones``."""
    is_one_silent = any(phone not in reports for phone in phones)
    latest: dict[str, LastCopy] = {}
    for one in (last_copy for report in reports.values() for last_copy in report.copied):
        if one.volume not in latest or latest[one.volume].tried < one.tried:
            latest[one.volume] = one
    keepers: dict[str, dict[str, int]] = {}
    for phone, report in reports.items():
        for volume, made in report.kept.items():
            keepers.setdefault(volume, {})[phone] = made
    for volume, times in keepers.items():
        last = max(times.values())
        known = latest.get(volume)
        if known is None or (not known.used and known.tried + CLOCK_SKEW < last):
            # The source phone is off or gone, or its backup was interrupted.
            used = is_one_silent or any(volume in report.needed for report in reports.values())
            latest[volume] = LastCopy(
                volume=volume,
                phone="",
                tried=last,
                made=last,
                places=[*times],
                failed="",
                used=used,
            )
    return [
        _as_stored(one, keepers.get(volume, {}), reports, is_alone=len(phones) == 1)
        for volume, one in sorted(latest.items())
    ]


def _as_stored(
    last: LastCopy, kept: Mapping[str, int], reports: Mapping[str, CopyReport], *, is_alone: bool
) -> LastCopy:
    """Corrects what a volume's phone remembers by what the destinations store. ``kept`` has the
    time of each phone's newest backup. A NAS or a silent phone is assumed to have its backup."""
    if not last.phone:
        return last
    lost = [place for place in last.places if place in reports and place not in kept]
    confirmed = [place for place in last.places if place not in lost]
    # Once a lab has grown, the backups on a volume's own disk get no successors.
    older = [
        phone for phone in kept if phone not in confirmed and (is_alone or phone != last.phone)
    ]
    last = replace(last, places=[*confirmed, *older], lost=lost)
    if lost and not confirmed:
        last = replace(last, made=max((kept[phone] for phone in older), default=0))
    if lost and last.volume in reports[last.phone].needed:
        last = replace(last, used=True)
    return last


def without_backup(
    reports: Mapping[str, CopyReport],
    copied: Iterable[LastCopy],
    homes: Mapping[str, Sequence[str]],
) -> list[LastCopy]:
    """Returns the lab's volumes that ``copied`` lacks, if their phone has reported. ``homes`` has
    the primary phones. None counts as ``used``, because an idle, empty volume gets no backup."""
    known = {last.volume for last in copied}
    phones = {
        volume: phone
        for phone, report in reports.items()
        for volume in report.needed
        if volume not in known and phone in homes.get(volume, [phone])
    }
    return [
        LastCopy(volume=volume, phone=phone, tried=0, made=0, places=(), failed="", used=False)
        for volume, phone in sorted(phones.items())
    ]


def report(copied: Sequence[LastCopy], now: float, unknown: Iterable[str] = ()) -> str:
    """Formats the scheduled backups as a table for `status`, followed by the lines ``unknown``."""
    rows = [
        (one.volume, one.phone or "-", ago(one.made, now), ", ".join(one.places) or "-")
        for one in copied
    ]
    notes = [*unknown]
    if not notes and not any(one.tried for one in copied):
        notes.append(NOTHING_YET)
    return "\n".join([*(table([COLUMNS, *rows]) if rows else ()), *notes])


def problems(every: int, copied: Iterable[LastCopy], now: float) -> Iterator[Problem]:
    """Yields a problem for each scheduled backup that is overdue, has failed or is gone."""
    for one in copied:
        if not one.used:
            # The phone does not retry, so the problem would never end.
            continue
        if one.lacks_room:
            # A backup file protects such a volume, and `unsaved` asks for one.
            continue
        if one.lost:
            yield Problem(
                kind="copy-failed",
                subject=one.volume,
                message=f"{one.volume}: {' and '.join(one.lost)} no longer "
                f"{'has' if len(one.lost) == 1 else 'have'} a backup of it; {one.phone} makes a "
                f"new one within minutes of `{hint('up')}`, and otherwise when the next one is due",
            )
            continue
        if one.failed:
            yield Problem(
                kind="copy-failed",
                subject=one.volume,
                message=f"{one.volume}: the backup from {ago(one.tried, now)} {_failure(one)}; "
                + _remedy(one),
            )
        if now - one.made > 2 * every:
            advice = (
                f"unless {one.phone} is still backing up, "
                f"`{hint('drill-reboot', phone=one.phone)}` restarts it with its backup program"
                if one.phone
                else "its phone reports no backup, so start that phone, or reboot it if it is on"
            )
            yield Problem(
                kind="copy-late",
                subject=one.volume,
                message=f"{one.volume}: a new backup is late (cloudlet makes one every "
                f"{format_duration(every)})" + ("" if one.failed else f"; {advice}"),
            )


def _remedy(last: LastCopy) -> str:
    if backup_keys.NO_KEY in last.failed:
        return f"`{hint('refresh')}` and then `{hint('up')}` give it that key"
    if old_passwords.WRONG_PASSWORD in last.failed:
        return old_passwords.step_to_add()
    return "remove the cause, and the phone retries automatically"


def _failure(one: LastCopy) -> str:
    return f"failed: {one.failed}" if one.has_failed_everywhere else f"is missing on {one.failed}"


def room_notes(copied: Iterable[LastCopy]) -> Iterator[str]:
    """Yields a note for each volume whose backup does not fit on its own phone."""
    for one in copied:
        if one.used and one.lacks_room:
            yield f"{one.volume} gets no scheduled backup on {one.failed}"


def with_old_password(saved: Saved) -> Iterator[Problem]:
    """Yields a problem for each repository whose password the last `up` could not change."""
    for record in DeployedPasswords.all(saved):
        for leftover in record.left or ():
            message = old_passwords.left_text(leftover)
            yield Problem(kind="copy-old-password", subject=leftover["volume"], message=message)


def with_unknown_password(saved: Saved) -> Iterator[str]:
    """Yields a warning for each repository that `up` could not open. It may be another lab's."""
    for record in DeployedPasswords.all(saved):
        for leftover in record.foreign or ():
            yield f"{old_passwords.foreign_text(leftover)}. `{hint('refresh')}` ends this warning"


def comparisons(
    reports: Mapping[str, CopyReport], homes: Mapping[str, Sequence[str]]
) -> list[backup_lineage.Comparison]:
    """Returns the volumes that are behind their backups, or may be. Skips an unused copy that is
    not on the volume's primary phone, which ``homes`` has."""
    return [
        comparison
        for phone, report in reports.items()
        for comparison in report.compared
        if phone in homes.get(comparison.volume, [phone])
        or any(last.used and last.volume == comparison.volume for last in report.copied)
    ]


def behind(compared: Iterable[backup_lineage.Comparison]) -> Iterator[Problem]:
    """Yields a problem for each volume that lacks the data of a scheduled backup."""
    for comparison in compared:
        if comparison.newer:
            yield Problem(
                kind="data-behind", subject=comparison.volume, message=comparison.message()
            )


def shrink_warnings(copied: Iterable[LastCopy], now: float) -> Iterator[str]:
    """Yields a warning for each volume that has recently lost more than half of its data."""
    for one in copied:
        if one.shrank and now - parse_time(one.shrank[1]).timestamp() < SHRINK_WARNING_SECONDS:
            volume, _, owner = one.volume.partition("@")
            advice = hint("restore", volumes=volume, phone=owner, at=format_time(one.shrank[0]))
            yield (
                f"{one.volume}: lost more than half of its data. If you did not want this, "
                f"`{advice}` restores the last backup before the loss"
            )


def ago(then: int, now: float) -> str:
    """Formats a Unix time as an age, such as ``3 h ago``; 0 becomes ``never``."""
    return f"{format_duration(int(now - then))} ago" if then else "never"


def check(lab: DeployedLab, echo: Callable[[str], None]) -> None:
    """Test-restores each volume's newest scheduled backup into a temporary folder.

    Raises:
        OperationError: the lab makes no backups, or some cannot be restored.
    """
    if lab.configured.backup is None:
        raise OperationError(f"there are no backups to test, because {why_none(lab.configured)}")
    reports = collect_reports(lab)
    backups, unknown = newest(reports, lab.hosts), [*unknown_on(lab, reports)]
    if not backups:
        raise OperationError("\n".join(unknown) or NOTHING_YET)
    for line in unknown:
        echo(f"warning: {line}")
    failed: list[str] = []
    for one in backups:
        try:
            for line in _test(lab, one, have_all_answered=not unknown):
                echo(line)
        except PhoneError as error:
            failed.append(f"{one.volume}: {error}")
    if failed:
        raise OperationError("\n".join(failed))


def _test(lab: DeployedLab, one: LastCopy, *, have_all_answered: bool) -> Iterator[str]:
    """Yields the result, and a warning about the destinations that it does not cover."""
    if not one.phone and not one.used:
        yield f"{one.volume}: not tested, because the lab no longer uses this volume"
        return
    if not one.phone and have_all_answered:
        raise PhoneError(
            "not tested, because its phone has not finished a backup of it; try again when "
            f"`{hint('status')}` shows that phone beside the volume"
        )
    if not one.phone:
        raise PhoneError("not tested, because the phone that has this volume does not answer")
    printed = run(
        lab.hosts[one.phone],
        "check",
        one.volume,
        seconds=FILES_SECONDS,
        passwords=lab.backup_passwords,
    )
    result, _, unreadable = printed.strip().partition("\n")
    files, kilobytes, made, _ = result.split()
    yield (
        f"{one.volume}: the backup from {age(made, datetime.now(UTC))} ago is complete: "
        f"{count_of(int(files), 'file')}, {format_size(int(kilobytes) * 1024)}, "
        f"unpacked on {one.phone} and deleted again"
    )
    if unreadable:
        yield f"warning: {one.volume}: not tested on {unreadable}"
    if one.failed:
        yield f"warning: {one.volume}: the last backup {_failure(one)}"
