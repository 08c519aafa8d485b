"""Builds the messages that say why the user must choose which copy of a volume's data the services
will use, and how to choose it. Does no I/O."""

import time
from collections.abc import Iterator, Sequence

from components.base.durations import format_duration
from components.project.hints import hint
from components.project.program_terms import by_form, lab_source, setting_name
from components.storage.backups import backup_keys, old_passwords

from .decision import DataState, VolumeVerdict
from .scan_model import Copy, Kind, VolumeScan

# The error of read_copies.sh on a phone that has no backup settings and no backup password.
NO_SETTINGS = "has no list of their places"


def explain(
    verdict: VolumeVerdict,
    scan: VolumeScan,
    *,
    protected: str = "",
    blank: Sequence[str] = (),
    linked: Sequence[VolumeVerdict] = (),
) -> list[str]:
    """Returns the lines of the error message for a volume, with the best next step first.

    ``protected`` is the stack's name if it has failover. ``blank`` lists the phones on which the
    volume could start empty. The ``linked`` volumes must be restored together with this one.
    """
    copies = [f"- {describe(copy)}" for copy in verdict.copies]
    steps = [
        f"- {step}" for step in _next_steps(verdict, scan, protected, blank, [verdict, *linked])
    ]
    listed = [f"The copies of {verdict.volume}:", *copies] if copies else []
    return [f"{_reason(verdict, scan)}.", *listed, "Next steps:", *steps]


def describe(copy: Copy) -> str:
    """Describes a volume's copy, as in ``the snapshot on phone-2, last written 3 min ago``."""
    if copy.kind is Kind.SET_ASIDE:
        what = f"the {copy.kind} {copy.name} on {copy.phone}"
    elif copy.kind is Kind.SCHEDULED:
        what = f"the scheduled backup of {copy.phone}"
    else:
        what = f"the {copy.kind} {'on' if copy.is_on_phone else 'of'} {copy.phone}"
    if copy.is_empty:
        return f"{what}, which is empty"
    if not copy.written:
        return what
    return f"{what}, {'last written' if copy.is_on_phone else 'made'} {age(copy)} ago"


def age(copy: Copy) -> str:
    """Formats the time since the last write to a volume's copy, as in ``3 min``."""
    return format_duration(max(0, int(time.time()) - copy.written))


def choose_hint(volume: str, phone: str = "<phone>") -> str:
    """Returns the command that assigns the volume to ``phone`` without copying any data."""
    return hint("move", volume=volume, phone=phone, no_copy=True)


def delete_hint(volume: str, phone: str = "") -> str:
    """Returns the command that deletes a volume, or only its copy on ``phone``."""
    return hint("delete-volume", volume=volume, phone=phone)


def _reason(verdict: VolumeVerdict, scan: VolumeScan) -> str:
    volume, silent = verdict.volume, " or ".join(verdict.silent)
    if verdict.outcome is DataState.DIVERGED:
        phones = {*(copy.phone for copy in verdict.copies if not copy.is_empty), *verdict.silent}
        places = " and ".join(sorted(phones or {copy.phone for copy in verdict.copies}))
        return f"{volume} is on {places}, and cloudlet cannot know which data is right"
    if verdict.outcome is DataState.UNSURE:
        error = scan.unreadable.get(volume)
        if error and not silent:
            return f"{error}. No phone has {volume}, and it must not start empty if a backup exists"
        return f"The newest data of {volume} may be on {silent}" + (f". {error}" if error else "")
    if verdict.silent:
        verb = "is" if verdict.lost_on else "may be"
        return (
            f"{volume} {verb} on {silent}, which is not in {lab_source()}, so its services would "
            "lose the data"
        )
    if verdict.lost_on and not verdict.best and volume not in scan.stored.homes:
        return f"{volume} may have been on {' or '.join(verdict.lost_on)}, and there is no copy"
    if verdict.lost_on:
        rest = "" if verdict.best else ", and there is no copy"
        return f"{volume} is missing from {', '.join(verdict.lost_on)}{rest}"
    return f"No phone has {volume}, but it once had data"


def _next_steps(
    verdict: VolumeVerdict,
    scan: VolumeScan,
    protected: str,
    blank: Sequence[str],
    waiting: Sequence[VolumeVerdict],
) -> Iterator[str]:
    given_up = _given_up_phones(verdict, scan)
    for phone in verdict.silent:
        if phone not in given_up:
            yield scan.why_silent(phone)
    if verdict.outcome is DataState.UNSURE and verdict.volume in scan.unreadable:
        yield _step_to_read_backups(verdict.volume, scan)
    yield from _steps_for_copies(verdict, scan, protected, waiting)
    for phone in given_up:
        yield scan.why_silent(phone)
    # Of two diverged copies, one has the right data.
    if verdict.outcome is not DataState.DIVERGED:
        yield from _last_resorts(verdict, blank, waiting)


def _given_up_phones(verdict: VolumeVerdict, scan: VolumeScan) -> list[str]:
    """Returns the unreachable phones whose return is worse advice than using a remaining copy. A
    user who removed a phone from the lab's config file has usually tried to switch it on."""
    if verdict.best is None or verdict.outcome is DataState.UNSURE:
        return []
    return [phone for phone in verdict.silent if phone not in scan.nodes]


def step_to_enable_backups() -> str:
    """Returns how a lab that has stopped its scheduled backups can read them again."""
    step = by_form(
        lab="write cloudlet:backup into the lab's file again, with its earlier settings or {}, and "
        "its backupPassword if it had one",
        program="remove backup=False from your Swarm",
    )
    return f"{step}; `{hint('up')}` then reads the backups"


def _step_to_read_backups(volume: str, scan: VolumeScan) -> str:
    if all(inventory.fault for inventory in scan.inventories.values()):
        return f"`{hint('up')}` starts Docker, and looks for the backups"
    if NO_SETTINGS in scan.unreadable[volume]:
        return step_to_enable_backups()
    if backup_keys.NO_KEY in scan.unreadable[volume]:
        return (
            f"`{hint('up')}` opens the backups with backupPassword, unless {lab_source()} has "
            f"{setting_name('cloudlet:backup: false')}"
        )
    if old_passwords.WRONG_PASSWORD in scan.unreadable[volume]:
        return f"to open the backups, {old_passwords.step_to_add()}"
    return (
        "repair the backup destination: an SFTP server must accept the keys that "
        f"`{hint('backup', keys=True)}` prints"
    )


def _steps_for_copies(
    verdict: VolumeVerdict, scan: VolumeScan, protected: str, waiting: Sequence[VolumeVerdict]
) -> Iterator[str]:
    """Yields how to use the best copy, and then each other copy that has data."""
    best = verdict.best
    if best:
        may_take_over = protected and verdict.outcome is not DataState.DIVERGED
        if may_take_over and best.kind is Kind.SNAPSHOT:
            yield f"`{hint('failover', app=protected)}` lets {best.phone} take over"
        elif step := _step_for_copy(best, scan, waiting):
            yield step
    for copy in verdict.copies:
        if copy == best or copy.is_empty:
            continue
        if step := _step_for_copy(copy, scan, waiting):
            yield step


def _last_resorts(
    verdict: VolumeVerdict, blank: Sequence[str], waiting: Sequence[VolumeVerdict]
) -> Iterator[str]:
    """Yields how to go on with none of the listed copies: from a backup file, or without data."""
    # A backup may be newer than the copy that a move has set aside. Only such a copy has a name.
    if verdict.best is None or verdict.best.name:
        volumes = " ".join(linked.volume for linked in waiting)
        restore = hint("restore", file="<file>", volumes=volumes)
        yield f"if you have a backup, `{restore}` restores it"
    # On a phone with a copy, the same command would choose that copy.
    with_copy = {copy.phone for copy in verdict.copies if copy.is_on_phone and not copy.name}
    target = next((phone for phone in blank if phone not in with_copy), "<phone>")
    yield f"`{choose_hint(verdict.volume, target)}` starts with an empty volume"


def _step_for_copy(copy: Copy, scan: VolumeScan, waiting: Sequence[VolumeVerdict]) -> str:
    if copy.kind is Kind.BACKUP:
        return ""
    if copy.kind is Kind.SCHEDULED:
        copied = [
            verdict.volume
            for verdict in waiting
            if Kind.SCHEDULED in {c.kind for c in verdict.copies}
        ]
        return f"`{hint('restore', volumes=' '.join(copied))}` restores the scheduled backup"
    step = f"`{choose_hint(copy.name or copy.volume, copy.phone)}` uses that phone's {copy.kind}"
    if copy.phone not in scan.nodes:
        return f"put {copy.phone} back into {lab_source()}; then {step}"
    return step
