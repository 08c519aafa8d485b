"""Removes outdated failover stores (btrfs images), and keeps any data that exists only there."""

from collections.abc import Callable, Collection, Iterable, Mapping

from components.project.hints import hint
from components.remote.ssh import Host
from components.storage.volumes import advice, on_phones
from components.storage.volumes.decision import DataState, VolumeVerdict, decide
from components.storage.volumes.scan_model import Kind, VolumeScan

from .program.lineage import Generation, begun_at
from .program.record import OFF

SCRIPT = "stores.sh"


def dissolve(
    scan: VolumeScan,
    host: Host,
    stack: str,
    verdicts: Iterable[VolumeVerdict] = (),
    *,
    without: str = "",
) -> dict[str, str]:
    """Makes a phone delete a stack's btrfs disk image and forget which phone is the primary. First
    saves each volume in the image as ``NAME.moved-<time>``, and returns these names by volume. It
    skips the volume ``without``, and btrfs snapshots that are earlier states of the data in use."""
    serving = {verdict.volume: verdict for verdict in verdicts}
    kept = {
        copy.volume
        for copy in scan.in_stores(stack)
        if copy.phone == host.name
        and not (copy.volume in serving and serving[copy.volume].contains(copy))
    }
    seconds = on_phones.FILES_SECONDS
    printed = on_phones.run(
        host, SCRIPT, "dissolve", stack, *sorted(kept - {without}), seconds=seconds
    )
    return {volume: name for volume, name in map(str.split, printed.splitlines())}  # noqa: C416


def phones_with(scan: VolumeScan, stack: str) -> list[str]:
    """Returns the reachable phones that have the stack's btrfs image or a record of its primary."""
    with_data = {copy.phone for copy in scan.in_stores(stack)}
    return [
        phone
        for phone in scan.inventories
        if phone in with_data or scan.own_record(phone, stack).epoch
    ]


def outdated(scan: VolumeScan, stack: str, verdicts: Collection[VolumeVerdict]) -> list[str]:
    """Returns the phones that still have a btrfs disk image or a record of the primary phone for a
    stack that now uses plain Docker volumes. Such leftovers could bring stale data back."""
    if any(_may_need_store(verdict) for verdict in verdicts):
        return []
    if _has_open_store_in_use(scan, stack):
        return []
    homes = {phone for verdict in verdicts for phone in verdict.homes}
    return [
        phone
        for phone in phones_with(scan, stack)
        if not (phone in homes and _is_still_moving_out(scan, stack, phone))
    ]


def _may_need_store(verdict: VolumeVerdict) -> bool:
    """Returns whether a store has, may have, or is about to get the volume's current data."""
    if verdict.needs_user or verdict.outcome is DataState.WAITS:
        return True
    if verdict.outcome is not DataState.SERVES:
        return False
    if verdict.best and verdict.best.stack:
        return True
    # With failover on, the primary phone is just moving this plain volume into its store.
    return verdict.record.is_on


def _has_open_store_in_use(scan: VolumeScan, stack: str) -> bool:
    """Returns whether failover still protects a volume in an open store. This also finds a volume
    that has left the compose file, and so has no verdict of its own."""
    for copy in scan.in_stores(stack):
        if copy.is_open:
            verdict = decide(copy.volume, scan)
            if verdict.record.is_on and _may_need_store(verdict):
                return True
    return False


def _is_still_moving_out(scan: VolumeScan, stack: str, phone: str) -> bool:
    """Returns whether ``phone`` is the primary phone of a stack whose failover was disabled, and
    has yet to move some volumes out of its store."""
    record = scan.own_record(phone, stack)
    if record.home != phone or record.standby != OFF:
        return False
    return any(copy.phone == phone and copy.kind is Kind.LIVE for copy in scan.in_stores(stack))


def outrank_outdated(
    scan: VolumeScan, hosts: Mapping[str, Host], stack: str, verdicts: Collection[VolumeVerdict]
) -> dict[str, Generation]:
    """Gives each plain Docker volume in use a generation (version number) higher than that of the
    outdated record that names the stack's primary phone. Returns the new generations by volume.

    Until its btrfs disk image is removed, a former primary phone may publish that record as a
    config in a new swarm. Then only the generation shows that the volume is newer than the record.
    """
    record = scan.record(stack)
    # The new generation would also outrank an unreachable phone's data. A new swarm needs every
    # phone.
    if scan.silent or not record.is_on or not outdated(scan, stack, verdicts):
        return {}
    claimed: dict[str, Generation] = {}
    for verdict in (verdict for verdict in verdicts if verdict.outcome is DataState.SERVES):
        last = max(begun_at(scan.generation(verdict.volume)), begun_at(record.epoch))
        claimed[verdict.volume] = on_phones.next_generation(last)
        for phone in verdict.homes:
            on_phones.claim(hosts[phone], verdict.volume, claimed[verdict.volume])
    return claimed


def dissolve_outdated(
    scan: VolumeScan,
    hosts: Mapping[str, Host],
    stack: str,
    verdicts: Collection[VolumeVerdict],
    echo: Callable[[str], None],
) -> list[str]:
    """Removes the btrfs disk images that the stack no longer uses, and returns their phones."""
    phones = outdated(scan, stack, verdicts)
    for phone in phones:
        for name in dissolve(scan, hosts[phone], stack, verdicts).values():
            echo(kept_as(name, phone))
    return phones


def take_out(
    scan: VolumeScan,
    hosts: Mapping[str, Host],
    verdicts: Collection[VolumeVerdict],
    echo: Callable[[str], None],
) -> list[str]:
    """Moves the current data of the ``verdicts``' volumes from a btrfs disk image to plain Docker
    volumes, and removes all such images of their stack. Returns the phones that had one."""
    serving = [verdict.best for verdict in verdicts if verdict.best]
    stack = serving[0].stack
    phones = phones_with(scan, stack)
    for phone in phones:
        names = dissolve(scan, hosts[phone], stack, verdicts)
        for copy in (copy for copy in serving if copy.phone == phone):
            echo(f"{copy.volume}: {phone} takes it out of its store")
            if name := names.pop(copy.volume, ""):
                names[copy.volume] = on_phones.revive(hosts[phone], name, copy.volume, stack)
            on_phones.claim(hosts[phone], copy.volume, copy.generation + 1)
        for name in filter(None, names.values()):
            echo(kept_as(name, phone))
    return phones


def kept_as(name: str, phone: str) -> str:
    """Returns a message that old data is kept as the volume ``name``, with commands to delete or
    restore it."""
    return (
        f"{phone} keeps old data as {name}; `{advice.delete_hint(name, phone)}` deletes it, and "
        f"`{hint('restore', volumes=name, phone=phone)}` puts it back"
    )
