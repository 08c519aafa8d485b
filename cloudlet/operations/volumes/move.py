"""The command `move`: checks the target phone, and chooses the data that each volume gets."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import replace

from cloudlet.operations.errors import OperationError
from cloudlet.operations.failover.switchover import move_home
from cloudlet.operations.labs import DeployedLab
from cloudlet.operations.prompts import confirm
from components.compose.identifiers import PHONE_LABEL
from components.compose.spelling import nearest
from components.images.architecture import word_size
from components.placement.groups import VolumeGroup
from components.project.hints import hint
from components.project.program_terms import lab_source, phone_setting
from components.storage.volumes import advice, choosing, folder_choice, inventory
from components.storage.volumes.decision import DataState, VolumeVerdict, successor
from components.storage.volumes.scan_model import MOVED, Copy, VolumeScan

from . import downtime, homes, open_updates, running_images, update_copies
from .transfer import Move

Print = Callable[[str], None]


def move(lab: DeployedLab, volume: str, phone: str, echo: Print, *, copy: bool, yes: bool) -> None:
    """Moves ``volume`` and the volumes that must share its phone to ``phone``. If the flag ``copy``
    is false, no data is copied: the services use the data that is already on that phone.

    Raises:
        OperationError, PhoneError: the move is impossible or failed. No data is lost.
    """
    lab.host(phone)
    with homes.locked(lab, echo):
        lab_homes = homes.find_homes(lab)
        group = group_of(volume if copy else volume.partition(MOVED)[0], lab_homes.groups)
        verdicts = choosing.verdicts_of(group, lab_homes.scan)
        meant = verdicts.values() if copy else [verdicts[volume.partition(MOVED)[0]]]
        store = next(
            (verdict.best.stack for verdict in meant if _is_protected(verdict) and verdict.best), ""
        )
        if store and not copy:
            raise OperationError(
                f"{group.stack} has failover, so only its standby has data to use; run "
                f"`{hint('failover', app=group.stack)}`. For a different copy, first remove "
                f"failover from the stack, and run `{hint('up')}`"
            )
        check_target(group, phone, lab_homes.scan)
        check_folders(
            group, phone, inventory.with_folders(lab_homes.scan, lab_homes.hosts, [group])
        )
        downtime.refuse_unnamed_data(lab_homes, group.volumes, lab.configured.all_stacks)
        if store:
            move_home(lab, lab_homes, store, phone, echo)
            return
        if copy:
            chosen = sources(group, lab_homes.scan)
            lines = []
        else:
            scan = inventory.with_ages(lab_homes.scan, lab_homes.hosts, group.volumes)
            lab_homes = replace(lab_homes, scan=scan)
            chosen = choice_of(group, volume, phone, scan)
            open_updates.refuse_their_copies(lab, [one.name for one in chosen.values()])
            for one in chosen.values():
                update_copies.refuse_scheduled(lab_homes.hosts, one)
            older = running_images.warnings(lab_homes, chosen.values())
            lines = [question(group, chosen, phone, scan), *older]
        if lines := [*lines, *other_word_size(chosen.values(), phone, lab_homes.scan)]:
            confirm("\n".join(lines), yes=yes)
        if not copy:
            open_updates.end(lab, group.volumes, echo)
        Move(lab=lab, lab_homes=lab_homes, group=group, target=phone, echo=echo).run(chosen)


def _is_protected(verdict: VolumeVerdict) -> bool:
    return verdict.outcome is DataState.SERVES and verdict.record.is_on


def group_of(volume: str, groups: Iterable[VolumeGroup]) -> VolumeGroup:
    """Returns the group of volumes that moves with ``volume``. Raises OperationError if none."""
    known = {name: group for group in groups for name in group.volumes}
    if volume in known:
        return known[volume]
    if MOVED in volume and volume.partition(MOVED)[0] in known:
        raise OperationError(
            f"{volume} is a set-aside copy; `{hint('restore', volumes=volume)}` puts it back"
        )
    near = next(
        (name for name in known if name.endswith(f"_{volume}") or volume in known[name].services),
        nearest(volume, known),
    )
    remedy = f"did you mean {near}?" if near else f"these can: {', '.join(sorted(known)) or 'none'}"
    raise OperationError(f"the lab has no volume {volume!r} that can move; {remedy}")


def check_target(group: VolumeGroup, phone: str, scan: VolumeScan) -> None:
    """Raises OperationError if the services that mount these volumes could not run on the phone."""
    node = scan.nodes[phone]
    if phone in scan.silent:
        raise OperationError(f"{scan.why_silent(phone)}. If it is new, run `{hint('up')}`")
    if unmet := group.unmet_constraint(node):
        added = (
            ". With routing: host, a published port adds that constraint; use a hostname instead"
            if PHONE_LABEL in unmet
            else ""
        )
        raise OperationError(
            f"{unmet}, so it cannot run on {phone}. First change the constraint, or change the "
            f"phone's labels or role in {lab_source()} and run `{hint('up')}`; "
            f"then move again{added}"
        )
    if node.availability != "active":
        raise OperationError(
            f"{phone_setting(phone, 'availability')} is {node.availability}, so {group.users} "
            "cannot start there; write active, or choose a different phone"
        )


def check_folders(group: VolumeGroup, phone: str, scan: VolumeScan) -> None:
    """Raises OperationError if the services would leave the data of a bind mount behind."""
    for path in folder_choice.written_folders(group):
        filled = [name for name, folders in scan.folders.items() if folders.get(path)]
        if filled and phone not in filled:
            raise OperationError(
                f"{group.users} would leave the files of the bind mount {path} on "
                f"{', '.join(filled)}. Copy them to {path} on {phone}; then move again"
            )


def other_word_size(copies: Iterable[Copy], phone: str, scan: VolumeScan) -> list[str]:
    """Returns a line of the question for each copy that would go between a 32-bit and a 64-bit
    phone. It is no refusal, because most files fit both, and only the user knows their format."""
    bits = {name: word_size(node.architecture) for name, node in scan.nodes.items()}
    return [
        f"{copy.volume} goes from the {bits[copy.phone]}-bit {copy.phone} to the {bits[phone]}-bit "
        f"{phone}. A database such as PostgreSQL cannot read its files there; use a dump for it."
        for copy in copies
        if not copy.is_empty and {bits.get(copy.phone), bits[phone]} == {32, 64}
    ]


def sources(group: VolumeGroup, scan: VolumeScan) -> dict[str, Copy]:
    """Returns each volume's current copy, which a move reads. Omits volumes not created yet."""
    if lines := choosing.explain(group, scan):
        raise OperationError("\n".join(lines))
    copies: dict[str, Copy] = {}
    for volume, verdict in choosing.verdicts_of(group, scan).items():
        if verdict.outcome is DataState.WAITS:
            takeover = f"`{hint('failover', app=group.stack)}` lets a standby take over. "
            raise OperationError(
                f"{volume} is on {verdict.homes[0]}. {scan.why_silent(verdict.homes[0])}. "
                f"{takeover if verdict.record.is_on else ''}If it is permanently lost, remove it "
                f"from {lab_source()}: `{hint('up')}` then looks for a copy"
            )
        if len(verdict.homes) > 1:
            raise OperationError(
                f"{' and '.join(verdict.homes)} each have their own {volume}; first choose one "
                f"with `{advice.choose_hint(volume)}`"
            )
        if verdict.outcome is DataState.RESTORE:
            raise OperationError(f"no phone has {volume} any more; `{hint('up')}` restores a copy")
        if verdict.outcome is DataState.SERVES and verdict.best:
            if verdict.best.stack:
                raise OperationError(f"{volume} is still in a store; first run `{hint('up')}`")
            copies[volume] = verdict.best
    if not copies:
        raise OperationError(f"no phone has {group.label} yet; `{hint('up')}` creates it")
    return copies


def choice_of(group: VolumeGroup, named: str, phone: str, scan: VolumeScan) -> dict[str, Copy]:
    """Returns the copy that each of these volumes will use when the user assigns them all to
    ``phone`` and picks the copy ``named`` there. A volume without an entry starts empty."""
    chosen: dict[str, Copy] = {}
    for volume, verdict in choosing.verdicts_of(group, scan).items():
        on_phone = [copy for copy in verdict.copies if copy.phone == phone and copy.is_on_phone]
        # Under its own name, a volume's live data comes before its snapshot.
        current = max(
            (copy for copy in on_phone if not copy.name),
            key=lambda copy: copy.is_writable,
            default=None,
        )
        if volume == named:
            best = current
        elif named.startswith(volume + MOVED):
            best = next((copy for copy in on_phone if copy.name == named), None)
            if best is None:
                raise OperationError(
                    f"{phone} does not have {named}; `{hint('volumes')}` lists each copy"
                )
        elif verdict.outcome is DataState.SERVES and verdict.best:
            best = verdict.best
            if best.stack and best.phone != phone:
                raise OperationError(f"{volume} is in the store of {best.phone}; choose that phone")
        else:
            best = successor(on_phone) if MOVED in named else current
        if best:
            chosen[volume] = best
    return chosen


def question(group: VolumeGroup, chosen: Mapping[str, Copy], phone: str, scan: VolumeScan) -> str:
    """Returns the confirmation prompt for `move --no-copy`: the data that each volume gets."""
    lines = [f"{group.users} will run on {phone}. Data on other phones stays there."]
    verdicts = choosing.verdicts_of(group, scan)
    for volume, verdict in verdicts.items():
        copy = chosen.get(volume)
        if copy is None or copy.is_empty:
            lines += [
                f"- {volume}: starts EMPTY",
                "  If it is a database, restart its clients afterwards, to create their tables",
            ]
        else:
            lines.append(f"- {volume}: the data of {copy.phone} ({advice.describe(copy)})")
        lines += [
            f"  It will not have the newer writes of {advice.describe(other)}"
            for other in verdict.copies
            if not other.is_empty and other.written > (copy.written if copy else 0)
        ]
    for silent in sorted({phone for verdict in verdicts.values() for phone in verdict.silent}):
        lines.append(
            f"{silent} may have newer data, and may still run the services. First switch it off."
        )
    return "\n".join(lines)
