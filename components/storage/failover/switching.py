"""Enables and disables failover for a stack. cloudlet only writes a Swarm config that names the
primary phone. The phones then move the data, so an interrupted `up` leaves no half-done work."""

import time
from collections.abc import Callable, Iterable, Mapping, Sequence
from contextlib import suppress

from components.dynamic import echo, show
from components.dynamic.props import SwarmProps
from components.project.hints import hint
from components.remote.ssh import Host, PhoneError
from components.remote.swarm_api import NoManagerError, manager_of
from components.services.readiness.settling import await_tasks
from components.storage.volumes import advice, in_swarm, inventory, on_phones
from components.storage.volumes.decision import DataState, VolumeVerdict, decide
from components.storage.volumes.scan_model import Kind, StoredHomes, VolumeScan

from . import standby, stores
from .program.lineage import Epoch, begun_at
from .program.record import OFF, Record
from .standby import SETUP, Protected


def with_latest_record[T](work: Callable[[], T]) -> T:
    """Runs ``work``, and retries if the phones change a stack's primary or standby meanwhile. Two
    retries suffice: after a fault, one change names a new primary phone, and one its standby."""
    for _ in range(2):
        with suppress(in_swarm.RecordChangedError):
            return work()
    return work()


def _scan(
    hosts: Mapping[str, Host], volumes: Iterable[str], stored: StoredHomes | None = None
) -> VolumeScan:
    """Scans the phones' volumes again, because a failover may have happened during this run."""
    scan = inventory.scan_hosts(hosts, stored)
    return inventory.with_needed_ages(scan, hosts, [decide(volume, scan) for volume in volumes])


def switch_on(
    stack: str,
    volumes: Sequence[str],
    stored: StoredHomes,
    hosts: Mapping[str, Host],
    swarm: SwarmProps,
) -> bool:
    """Enables failover for a stack. If a volume is unavailable, prints why and returns False."""
    scan = _scan(hosts, volumes, stored)
    verdicts = [decide(volume, scan, stack=stack) for volume in volumes]
    if blocked := [verdict for verdict in verdicts if verdict.outcome is not DataState.SERVES]:
        echo(_why_blocked(stack, max(blocked, key=lambda verdict: verdict.needs_user), scan))
        return False
    hosts = {name: hosts[name] for name in scan.inventories}
    leading = max(verdicts, key=lambda verdict: verdict.record.is_on)
    (home, *_), record = leading.homes, scan.record(stack)
    has_store = any(copy.phone == home for copy in scan.in_stores(stack))
    with manager_of(swarm) as manager:
        agreed = in_swarm.read_record(manager, stack)
        # If the primary phone was renamed, the record in Swarm has its old name.
        is_on = leading.record.is_on and has_store and agreed.epoch <= record.epoch
        is_on = is_on and (agreed.epoch < record.epoch or agreed.home == home)
        standby.on(hosts[home], stack, "prepare")
        if not is_on:
            if not has_store:
                show(f"{stack}: its services stop while {home} copies their data into its store")
            record = Record(_next_epoch(leading, scan, stack, agreed), home)
        # The phones propose nothing to a swarm without a record.
        if not is_on or not agreed.epoch:
            in_swarm.write_record(manager, stack, record)
        standby.on(hosts[home], stack, "learn" if is_on else "adopt", *record)
        standby.wait(hosts, stack, lambda now: now.serves(manager))
        await_tasks(manager)
    try:
        record = standby.wait(hosts, stack, lambda now: now.record.has_standby, "search").record
        echo(f"{stack}: {record.home} is its primary, and {record.standby} its standby")
    except PhoneError as error:
        echo(f"warning: {stack} has no standby yet: {error}. The phones keep retrying")
    return True


def _why_blocked(stack: str, verdict: VolumeVerdict, scan: VolumeScan) -> str:
    if verdict.needs_user:
        return "\n".join(advice.explain(verdict, scan, protected=stack))
    if verdict.outcome is DataState.WAITS:
        return f"{stack}: its primary does not answer, so the next `{hint('up')}` continues"
    return f"{stack}: no phone has {verdict.volume} yet; run `{hint('refresh up')}`"


def _next_epoch(verdict: VolumeVerdict, scan: VolumeScan, stack: str, agreed: Record) -> Epoch:
    """Returns the version (epoch) of a new Swarm config that names the stack's primary phone. While
    failover is on, it is the current epoch plus one: a standby that is taking over creates a config
    with that same number, and Swarm accepts only one of the two. Otherwise it is at least the
    current time, to exceed any epoch from an earlier swarm."""
    if verdict.record.is_on:
        return verdict.record.epoch + 1
    chosen = (Epoch(begun_at(copy.generation)) for copy in verdict.copies)
    return max(scan.record(stack).epoch + 1, agreed.epoch + 1, Epoch(time.time()), *chosen)


def _scan_stores(
    hosts: Mapping[str, Host], protected: Protected
) -> tuple[VolumeScan, list[VolumeVerdict]]:
    """Scans the phones, and decides which copy of each of the stack's volumes is current. It uses
    the primary phone's list of volumes, because other phones may have an outdated list. It ignores
    the old copies named ``NAME.moved-<time>``; the next `up` considers those."""
    volumes = protected.fact(protected.record.home, "volumes").split() or protected.volumes
    scan = _scan(hosts, volumes).without(Kind.SET_ASIDE)
    return scan, [decide(volume, scan) for volume in volumes]


def switch_off(protected: Protected, phones: Mapping[str, Host], swarm: SwarmProps) -> None:
    """Disables failover for a stack. Raises PhoneError if the newest data may be unreachable."""
    stack = protected.stack
    scan, verdicts = _scan_stores(phones, protected)
    hosts = {name: phones[name] for name in protected.reports if name in scan.inventories}
    serving = _serving(stack, verdicts, scan)
    record = scan.record(stack)
    if serving:
        stores.dissolve_outdated(scan, phones, stack, serving, echo)
        home = max(serving, key=lambda verdict: verdict.record.is_on).homes[0]
        if any(copy.phone == home and copy.kind is Kind.LIVE for copy in scan.in_stores(stack)):
            standby.on(phones[home], stack, "prepare_off")
        if record.is_on or (record.home != home and scan.in_stores(stack)):
            # This record stays, so that a standby that is off now can never take over.
            record = Record(record.epoch + 1, home, OFF)
            with suppress(NoManagerError), manager_of(swarm) as manager:
                in_swarm.write_record(manager, stack, record)
        show(f"{stack}: its services stop while {home} copies their data out of its store")
        for host in hosts.values():
            standby.on(host, stack, "learn", *record)
        standby.wait(
            hosts, stack, lambda now: all(now.fact(phone, "data") != "live" for phone in hosts)
        )
        # Pulumi's state may name a former primary. Swarm would start an empty volume there once
        # that phone's failover settings are removed.
        with suppress(NoManagerError), manager_of(swarm) as manager:
            in_swarm.label(manager, {verdict.volume: verdict.homes for verdict in serving})
    _forget(hosts, stack, serving)
    with suppress(PhoneError), manager_of(swarm) as manager:
        await_tasks(manager)


def _serving(
    stack: str, verdicts: Sequence[VolumeVerdict], scan: VolumeScan
) -> list[VolumeVerdict]:
    """Returns those ``verdicts`` that found a usable copy of their volume. Raises PhoneError if the
    stack's data cannot be moved out of its failover store (a btrfs image) now."""
    serving = [verdict for verdict in verdicts if verdict.outcome is DataState.SERVES]
    for verdict in verdicts:
        is_taking_over = verdict in serving and verdict.best and not verdict.best.is_writable
        if verdict.outcome is DataState.WAITS or is_taking_over:
            raise PhoneError(
                f"{stack} is still in the store of {verdict.homes[0]}, which does not serve it. "
                f"Switch that phone on, or run `{hint('failover', app=stack)}`; then try again"
            )
        # The user may have deleted one volume, or all with their phones.
        is_left = scan.in_stores(stack) and scan.record(stack).standby != OFF
        is_deleted = verdict.outcome is DataState.LOST and (serving or not is_left)
        # A phone that is off may have a plain volume, which needs nothing.
        is_plain = not scan.in_stores(stack) and not verdict.record.is_on
        if verdict.needs_user and not is_deleted and not is_plain:
            raise PhoneError("\n".join(advice.explain(verdict, scan, protected=stack)))
    return serving


def _dissolve(hosts: Mapping[str, Host], stack: str, serving: Iterable[VolumeVerdict]) -> list[str]:
    """Removes the stack's btrfs disk image from all reachable phones, and returns their names. Each
    volume in it is saved as ``NAME.moved-<time>``, unless the data in use descends from it."""
    scan = inventory.scan_hosts(hosts)
    for phone in scan.inventories:
        if any(copy.phone == phone for copy in scan.in_stores(stack)):
            for name in stores.dissolve(scan, hosts[phone], stack, serving).values():
                echo(stores.kept_as(name, phone))
    return [*scan.inventories]


def _forget(hosts: Mapping[str, Host], stack: str, serving: Iterable[VolumeVerdict]) -> None:
    """Removes the stack's btrfs disk images and failover settings from the reachable phones."""
    for phone in _dissolve(hosts, stack, serving):
        on_phones.run(hosts[phone], SETUP, "forget", stack)


def leave(gone: Mapping[str, Host], staying: Mapping[str, Host], stacks: Iterable[str]) -> None:
    """Uninstalls failover from phones that left the lab, unless one has a stack's newest data."""
    scan = inventory.scan_hosts({**staying, **gone})
    for stack in stacks:
        verdicts = [decide(copy.volume, scan) for copy in scan.in_stores(stack)]
        needed = {
            verdict.best.phone
            for verdict in verdicts
            if verdict.best and verdict.outcome is not DataState.WAITS
        }
        for phone in gone.keys() & scan.inventories.keys() - needed:
            with suppress(PhoneError):
                _forget({phone: gone[phone]}, stack, verdicts)


def rescue(hosts: Mapping[str, Host], protected: Protected, swarm: SwarmProps) -> None:
    """Removes a stack's btrfs disk images when failover cannot be disabled cleanly. The failover
    daemon is being uninstalled, so no standby can take over; its snapshots become Docker volumes. A
    phone that may have the newest data keeps its image and its record of the primary phone."""
    stack = protected.stack
    scan, verdicts = _scan_stores(hosts, protected)
    home = scan.record(stack).home
    is_diverged = any(verdict.outcome is DataState.DIVERGED for verdict in verdicts)
    live = {copy.phone for copy in scan.in_stores(stack) if copy.kind is Kind.LIVE}
    # A primary phone that is just taking over has only its snapshot.
    at_home = {copy.phone for copy in scan.in_stores(stack)} & {home}
    keeping = live | at_home if is_diverged else at_home
    echo(
        f"warning: {stack} stays in the store of {' and '.join(sorted(keeping)) or home}. The next "
        f"`{hint('up')}` uses the newest data; switch that phone on for it"
    )
    dissolved: list[str] = []
    for phone in sorted(protected.reports.keys() - keeping):
        with suppress(PhoneError):
            dissolved += _dissolve({phone: hosts[phone]}, stack, verdicts)
    if home in hosts:
        # Swarm would start an empty volume on a cleaned phone that still has the node label.
        with suppress(PhoneError), manager_of(swarm) as manager:
            in_swarm.label(manager, {verdict.volume: [home] for verdict in verdicts})
    for phone in dissolved:
        with suppress(PhoneError):
            on_phones.run(hosts[phone], SETUP, "forget", stack)
