"""Deletes a volume, or one copy of it, after confirmation."""

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from components.base.sizes import format_size
from components.compose.spelling import nearest
from components.project.hints import hint
from components.remote.swarm_api import NoManagerError
from components.state import state_edits
from components.storage.failover import stores
from components.storage.volumes import advice, in_swarm, inventory, on_phones
from components.storage.volumes.decision import DataState, VolumeVerdict, decide
from components.storage.volumes.scan_model import MOVED, Copy, Kind, VolumeScan

from . import conflicts, homes, incomplete, set_aside_files
from .mounted import mounted_volumes


class NoSuchVolumeError(OperationError):
    """No phone that answers has a volume with the given name."""


def delete(
    lab: DeployedLab, name: str, phone: str, echo: Callable[[str], None], *, yes: bool
) -> None:
    """Deletes a volume, its earlier data (``NAME.moved-<time>`` or ``NAME.files-<time>``), or an
    interrupted copy's leftovers. Deletes it on ``phone``, or on all phones if that is empty.

    Raises:
        OperationError: there is no such copy, a service needs it, or the user declined.
    """
    if phone:
        lab.host(phone)
    volume = name.partition(MOVED)[0]
    lab_homes = homes.find_homes(lab, measured=[volume])
    if set_aside_files.is_name(name):
        archives = set_aside_files.named(lab_homes.answering, name, phone)
        set_aside_files.delete(archives, lab_homes.hosts, echo, yes=yes)
        return
    if unfinished := incomplete.named(lab_homes.answering, name, phone):
        incomplete.delete(unfinished, lab_homes.hosts, echo, yes=yes)
        return
    scan = lab_homes.scan
    group = inventory.volumes_of(lab_homes.groups).get(volume)
    verdict = decide(volume, scan, group)
    targets = named_copies(name, phone, scan)
    is_whole = name == volume and not phone
    if name == volume:
        is_mounted = volume in lab_homes.mounted or volume in _mounted_in_swarm(lab, lab_homes)
        refuse_needed(targets, verdict, scan, is_mounted=is_mounted, is_whole=is_whole)
        refuse_pair(targets, scan, lab_homes.mounted)
    confirm(question(targets, verdict, scan), yes=yes)
    for copy in targets:
        _delete(copy, lab_homes, echo)
    if name == volume and (is_whole or phone in verdict.homes):
        _forget_home(lab, lab_homes, volume)
    echo(f"deleted {name} on {', '.join(sorted({copy.phone for copy in targets}))}")


def named_copies(name: str, phone: str, scan: VolumeScan) -> list[Copy]:
    """Returns the volume's copies on reachable phones. Raises OperationError if there are none."""
    if phone in scan.silent:
        raise OperationError(scan.why_silent(phone))
    listed = [copy for copy in scan.all_copies if copy.is_on_phone]
    named = [copy for copy in listed if (copy.name or copy.volume) == name]
    if there := [copy for copy in named if phone in ("", copy.phone)]:
        return there
    if named:
        phones = ", ".join(sorted({copy.phone for copy in named}))
        raise OperationError(f"{phone} does not have {name}; it is on {phones}")
    near = nearest(name, {copy.name or copy.volume for copy in listed})
    remedy = f"did you mean {near}?" if near else f"`{hint('volumes')}` lists the volumes"
    silent = f". {scan.why_silent(*scan.silent)}" if scan.silent else ""
    raise NoSuchVolumeError(f"no phone that answers has a volume {name!r}; {remedy}{silent}")


def refuse_needed(
    targets: Sequence[Copy],
    verdict: VolumeVerdict,
    scan: VolumeScan,
    *,
    is_mounted: bool,
    is_whole: bool,
) -> None:
    """Raises OperationError if volume data to delete is in use, or needed by a deployed stack."""
    volume = verdict.volume
    needed = {*verdict.homes, verdict.record.standby}
    if is_mounted and (is_whole or any(copy.phone in needed for copy in targets)):
        raise OperationError(
            f"a stack of the lab uses {volume}. First take the volume out of its compose file, and "
            f"run `{hint('up', force='<stack>')}`; or run `{hint('remove', app='<stack>')}`, and "
            f"then `{hint('up')}`. Then delete it"
        )
    for copy in targets:
        if copy.users:
            users = ", ".join(sorted(copy.users))
            raise OperationError(f"{users} still runs with {volume} on {copy.phone}; stop it first")
    if is_whole and verdict.outcome is DataState.WAITS:
        raise OperationError(conflicts.why_waiting(verdict, scan))
    if not is_whole and not is_mounted and all(_follows_home(copy, scan) for copy in targets):
        raise OperationError(
            f"the snapshot on {targets[0].phone} follows its primary phone; "
            f"`{advice.delete_hint(volume)}` deletes the volume on both"
        )


def refuse_pair(targets: Sequence[Copy], scan: VolumeScan, mounted: Collection[str]) -> None:
    """Raises OperationError if deleting ``targets`` would remove the btrfs disk image that holds a
    replicated stack's volumes, while services mount other volumes in it. A single volume can be
    deleted from that image only while the stack's primary phone has the image mounted."""
    for copy in (copy for copy in targets if copy.stack and not _follows_home(copy, scan)):
        record = scan.record(copy.stack)
        others = {other.volume for other in scan.in_stores(copy.stack) if other.phone == copy.phone}
        in_pair = record.is_on and copy.phone in (record.home, record.standby)
        if in_pair and (others - {copy.volume}) & {*mounted}:
            raise OperationError(
                f"the store on {copy.phone} also has other volumes of {copy.stack}, and their "
                f"primary is not serving them; `{hint('status')}` has the reason"
            )


def question(targets: Sequence[Copy], verdict: VolumeVerdict, scan: VolumeScan) -> str:
    """Returns the confirmation prompt that lists which copies of a volume go, and which stay."""
    lines = ["This permanently deletes:"]
    for copy in targets:
        size = "" if copy.size is None else f", {format_size(copy.size)}"
        lines.append(f"- {copy.volume}: {advice.describe(copy)}{size}")
    if staying := [copy for copy in verdict.copies if copy not in targets]:
        lines += ["These copies stay:", *(f"- {advice.describe(copy)}" for copy in staying)]
    if scan.silent:
        lines.append(f"Copies on {', '.join(scan.silent)} stay, because these do not answer.")
    lines.append("Scheduled backups and backup files stay.")
    return "\n".join(lines)


def _follows_home(copy: Copy, scan: VolumeScan) -> bool:
    """Returns whether a volume's copy belongs to a stack with failover that is being served, and is
    on the phone that serves the stack or on the standby phone that receives its snapshots."""
    record = scan.record(copy.stack)
    has_lease = any(
        other.is_open and other.phone == record.home for other in scan.in_stores(copy.stack)
    )
    return has_lease and copy.phone in (record.home, record.standby)


def _delete(copy: Copy, lab_homes: homes.Homes, echo: Callable[[str], None]) -> None:
    host, seconds = lab_homes.hosts[copy.phone], on_phones.FILES_SECONDS
    if not copy.stack:
        on_phones.run(host, on_phones.HOME, "delete", copy.name or copy.volume, seconds=seconds)
    elif not _follows_home(copy, lab_homes.scan):
        # A snapshot is read-only, so the store is removed, and its other volumes are set aside.
        others = [
            other.volume
            for other in lab_homes.scan.in_stores(copy.stack)
            if other.volume != copy.volume
        ]
        verdicts = [decide(volume, lab_homes.scan) for volume in others]
        kept = stores.dissolve(lab_homes.scan, host, copy.stack, verdicts, without=copy.volume)
        for name in kept.values():
            echo(stores.kept_as(name, copy.phone))
    elif copy.kind is Kind.LIVE:
        # The standby's next snapshot lacks the volume, too.
        on_phones.run(host, stores.SCRIPT, "delete", copy.stack, copy.volume, seconds=seconds)


def _mounted_in_swarm(lab: DeployedLab, lab_homes: homes.Homes) -> set[str]:
    """Returns the volumes of deployed services. A removed stack runs until the next `up`."""
    return {*mounted_volumes(lab)} if lab_homes.swarm_id else set()


def _forget_home(lab: DeployedLab, lab_homes: homes.Homes, volume: str) -> None:
    """Forgets which phone had the volume, so that a later `up` can recreate it without a prompt."""
    generation = on_phones.next_generation(lab_homes.scan.generation(volume))
    lab.stack.replace_state(state_edits.without_volume(lab.stack.read_state(), volume, generation))
    if lab_homes.swarm_id:
        with suppress(NoManagerError), lab_homes.manager() as manager:
            in_swarm.label(manager, {volume: []})
