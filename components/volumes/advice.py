"""Builds the messages that say why the user must choose which copy of a volume's data the services
will use, and how to choose it. Does no I/O."""

import time
from collections.abc import Iterator, Sequence

from components.project.hints import hint
from components.project.spans import format_duration

from .decision import DataState, VolumeVerdict
from .locating import Copy, Kind, VolumeScan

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
            f"{volume} {verb} on {silent}, which is not in the lab's file, so its services would "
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
    volume, best = verdict.volume, verdict.best
    # A user who removed a phone from the lab's config file has usually tried to switch it on.
    given_up = [phone for phone in verdict.silent if phone not in scan.nodes and best]
    for phone in verdict.silent:
        if phone not in given_up or verdict.outcome is DataState.UNSURE:
            yield scan.why_silent(phone)
    if volume in scan.unreadable and verdict.outcome is DataState.UNSURE:
        if all(own.fault for own in scan.inventories.values()):
            yield f"`{hint('up')}` starts Docker, and looks for the backups"
        elif NO_SETTINGS in scan.unreadable[volume]:
            yield (
                "write cloudlet:backup and its backupPassword into the lab's file again; "
                f"`{hint('up')}` then reads the backups"
            )
        else:
            yield (
                "repair the backup destination: an SFTP server must accept the keys that "
                f"`{hint('backup', keys=True)}` prints"
            )
    may_take_over = protected and verdict.outcome is not DataState.DIVERGED
    others = [copy for copy in verdict.copies if copy != best and not copy.is_empty]
    for copy in [best, *others] if best else others:
        if may_take_over and copy == best and copy.kind is Kind.SNAPSHOT:
            yield f"`{hint('failover', app=protected)}` lets {copy.phone} take over"
        elif step := _step_for_copy(copy, scan, waiting):
            yield step
    if verdict.outcome is not DataState.UNSURE:
        yield from map(scan.why_silent, given_up)
    if verdict.outcome is not DataState.DIVERGED:
        # A backup may be newer than the copy that a move has set aside.
        if not best or best.name:
            restore = hint("restore", file="<file>", volumes=" ".join(it.volume for it in waiting))
            yield f"if you have a backup, `{restore}` restores it"
        taken = {copy.phone for copy in verdict.copies if copy.is_on_phone and not copy.name}
        free = [phone for phone in blank if phone not in taken]
        yield f"`{choose_hint(volume, *free[:1])}` starts with an empty volume"


def _step_for_copy(copy: Copy, scan: VolumeScan, waiting: Sequence[VolumeVerdict]) -> str:
    if copy.kind is Kind.BACKUP:
        return ""
    if copy.kind is Kind.SCHEDULED:
        copied = [it.volume for it in waiting if Kind.SCHEDULED in {c.kind for c in it.copies}]
        return f"`{hint('restore', volumes=' '.join(copied))}` restores the scheduled backup"
    step = f"`{choose_hint(copy.name or copy.volume, copy.phone)}` uses that phone's {copy.kind}"
    if copy.phone not in scan.nodes:
        return f"put {copy.phone} back into the lab's file; then {step}"
    return step
