"""Scans the phones for all copies of volumes, as input for :func:`decision.decide`."""

import time
from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Any, TypedDict

from components.placement.constraints import Node
from components.placement.groups import VolumeGroup
from components.project.hints import hint
from components.remote.engine_api import REQUEST_TIMEOUT_SECONDS, engine
from components.remote.parallel import map_all, query_all, query_reachable
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.storage.backups import lending, moments
from components.storage.backups.backup_destinations import (
    READ_SCRIPT,
    Snapshot,
    copied_volumes,
    machine,
    parse_time,
)
from components.storage.failover.program.lineage import Epoch, Generation, Timestamp
from components.storage.failover.program.record import Record

from . import offline_locations, on_phones
from .decision import CLOCK_SKEW, DataState, VolumeVerdict, decide
from .scan_model import MOVED, Awaited, Copy, Inventory, Kind, StoredHomes, VolumeScan

# `status` uses this module, and starts sooner without Pulumi.
if TYPE_CHECKING:
    from components.dynamic.props import HostProps

SCRIPT = "inventory.sh"
# Selects all volumes for measuring.
ALL = ("--all",)
_KINDS = {"plain": Kind.PLAIN, "open": Kind.LIVE, "live": Kind.LIVE, "snapshot": Kind.SNAPSHOT}


class PhoneProps(TypedDict):
    """One phone's settings, as passed to the Pulumi resource ``Volumes``."""

    name: str
    host: HostProps
    address: str
    role: str
    labels: dict[str, str]
    availability: str


class StoredProps(TypedDict, total=False):
    """The outputs of the resource ``Volumes``. ``copies`` is true if the lab has scheduled backups,
    and ``away`` if they are stored outside the lab."""

    phones: list[PhoneProps]
    groups: list[dict[str, Any]]
    copies: bool
    away: bool
    homes: dict[str, list[str]]
    generations: dict[str, float]
    seen: dict[str, list[str]]
    doubts: dict[str, str]


def node_of(phone: PhoneProps) -> Node:
    """Returns a Swarm node with the phone's configured properties, for checking constraints."""
    return Node(
        name=phone["name"],
        role=phone["role"],
        labels=phone["labels"],
        availability=phone["availability"],
    )


def scan_lab(
    phones: Sequence[PhoneProps],
    stored: StoredProps,
    seconds: float = REQUEST_TIMEOUT_SECONDS,
    *,
    needs_docker: bool = True,
) -> tuple[VolumeScan, dict[str, Host]]:
    """Scans ``phones`` for volumes, along with any former phones that Pulumi's state still lists.
    Returns the scan and each phone's SSH host. ``seconds`` is the timeout for Docker requests."""
    hosts = {phone["name"]: Host.from_inputs(phone["host"]) for phone in phones}
    before = {phone["name"]: Host.from_inputs(phone["host"]) for phone in stored.get("phones", ())}
    gone = {name: host for name, host in before.items() if name not in hosts}
    renamed = renamed_phones(stored.get("phones", ()), phones)
    replaced = [
        name for name, host in hosts.items() if before.get(name, host).host_key != host.host_key
    ]
    key_file = next(iter(hosts.values())).key_file
    hosts |= {name: replace(gone[name], key_file=key_file) for name in gone if name not in renamed}
    scan = scan_hosts(hosts, stored_homes(stored, renamed), seconds, needs_docker=needs_docker)
    nodes = {
        phone["name"]: _with_facts(phone, scan.inventories.get(phone["name"])) for phone in phones
    }
    return offline_locations.with_notes(replace(scan, nodes=nodes, replaced=replaced)), hosts


def renamed_phones(before: Sequence[PhoneProps], after: Sequence[PhoneProps]) -> dict[str, str]:
    """Returns the new name of each renamed phone, by its old name."""
    old, new = (
        {
            phone["name"]: phone["host"]["host_key"]
            for phone in side
            if isinstance(phone["host"], dict)  # pyright: ignore[reportUnnecessaryIsInstance]  unknown in a preview
        }
        for side in (before, after)
    )
    added = {key: name for name, key in new.items() if name not in old}
    return {name: added[key] for name, key in old.items() if name not in new and key in added}


def stored_homes(stored: StoredProps, renamed: Mapping[str, str]) -> StoredHomes:
    """Reads each volume's phones from Pulumi outputs. ``renamed`` maps old to new phone names."""
    return StoredHomes(
        homes={
            volume: [renamed.get(phone, phone) for phone in home]
            for volume, home in stored.get("homes", {}).items()
        },
        generations={
            key: Generation(number) for key, number in stored.get("generations", {}).items()
        },
        seen=stored.get("seen", {}),
        in_doubt=[*(stored.get("doubts") or ())],
    )


def scan_hosts(
    hosts: Mapping[str, Host],
    stored: StoredHomes | None = None,
    seconds: float = REQUEST_TIMEOUT_SECONDS,
    *,
    needs_docker: bool = True,
) -> VolumeScan:
    """Scans ``hosts`` in parallel for copies of volumes. With ``needs_docker``, a phone whose
    Docker does not respond counts as unreachable."""

    def ask(host: Host) -> Inventory | PhoneError:
        inventory = read(host, seconds=seconds)
        return PhoneError(inventory.fault) if inventory.fault and needs_docker else inventory

    answers = query_all(ask, hosts)
    errors = {name: answer for name, answer in answers.items() if isinstance(answer, PhoneError)}
    return VolumeScan(
        nodes={name: Node(name=name, role="worker") for name in hosts},
        inventories={
            name: answer for name, answer in answers.items() if isinstance(answer, Inventory)
        },
        silent=[*errors],
        faults={
            key: str(error)
            for key, error in errors.items()
            if not isinstance(error, UnreachableError)
        },
        stored=stored or StoredHomes(),
    )


def with_blank_phones(scan: VolumeScan, phones: Collection[str]) -> VolumeScan:
    """Returns the volume ``scan`` with ``phones`` marked as new and empty, not as unreachable."""
    return replace(
        scan,
        inventories={**scan.inventories, **dict.fromkeys(phones, Inventory(fault="it is new"))},
        silent=[phone for phone in scan.silent if phone not in phones],
    )


def _with_facts(phone: PhoneProps, answer: Inventory | None) -> Node:
    if answer is None:
        return node_of(phone)
    facts = {**answer.facts, "node.ip": phone["address"]}
    return replace(node_of(phone), architecture=facts.get("node.platform.arch", ""), facts=facts)


def read(
    host: Host, measured: Collection[str] = (), seconds: float = REQUEST_TIMEOUT_SECONDS
) -> Inventory:
    """Lists the volume copies on one phone, with size and modification time for the volumes in
    ``measured``. Raises PhoneError if the phone is unreachable."""
    latest = str(int(time.time()) + CLOCK_SKEW)
    limit = on_phones.FILES_SECONDS if measured else on_phones.QUERY_SECONDS
    printed = on_phones.run(host, SCRIPT, latest, *measured, seconds=limit)
    try:
        with engine(host, seconds) as client:
            info = client.get("/info")
        users = on_phones.users(host, seconds)
    except UnreachableError:
        raise
    except PhoneError as error:
        fault = f"{error}; `{hint('refresh up')}` starts a stopped Docker"
        return replace(parse(host.name, printed, {}), fault=fault)
    labels: list[str] = info.get("Labels") or []
    facts = {
        "node.hostname": info["Name"],
        "node.id": info["Swarm"]["NodeID"],
        "node.platform.arch": info["Architecture"],
        **{f"engine.labels.{one.partition('=')[0]}": one.partition("=")[2] for one in labels},
    }
    services = frozenset(service for names in users.values() for service in names)
    return replace(parse(host.name, printed, users), facts=facts, services=services)


def parse(phone: str, text: str, users: Mapping[str, Collection[str]]) -> Inventory:
    """Parses the output of ``inventory.sh``. ``users`` maps volume names to their services."""
    inventory = Inventory()
    copies: list[Copy] = []
    records: dict[str, dict[str, Record]] = {"record": {}, "agreed": {}}
    seeded_by: dict[str, str] = {}
    for words in map(str.split, text.splitlines()):
        match words:
            case ["room", disk, memory]:
                inventory = replace(inventory, free_disk_mb=int(disk), free_memory_mb=int(memory))
            case ["unmounted", stack, *file]:
                inventory = replace(
                    inventory, unmounted={**inventory.unmounted, stack: " ".join(file)}
                )
            case ["awaited", name, generation, *phones] if generation.isdecimal():
                note = Awaited(generation=Generation(generation), phones=tuple(phones))
                inventory = replace(inventory, awaited={**inventory.awaited, name: note})
            case ["seeded", stack, sender]:
                seeded_by[stack] = sender
            case ["name", name]:
                inventory = replace(inventory, known_as=name)
            case [("record" | "agreed") as whose, stack, epoch, *roles] if epoch.isdecimal():
                record = Record(Epoch(epoch), *roles[:3])
                records[whose][stack] = max(record, records[whose].get(stack, record))
            case ["copy", kind, stack, name, generation, content, kilobytes, written]:
                is_set_aside = kind == "plain" and MOVED in name
                copy = Copy(
                    volume=name.partition(MOVED)[0] if is_set_aside else name,
                    phone=phone,
                    kind=Kind.SET_ASIDE if is_set_aside else _KINDS[kind],
                    name=name if is_set_aside else "",
                    stack="" if kind == "plain" else stack,
                    generation=Generation(generation if generation.isdecimal() else 0),
                    written=Timestamp(written),
                    size=int(kilobytes) * 1024 if kilobytes.isdecimal() else None,
                    is_empty=content == "empty",
                    is_open=kind == "open",
                    seeded_by=seeded_by.get(stack, "") if kind == "snapshot" else "",
                    users=frozenset(users.get(name, ()) if kind in ("plain", "open") else ()),
                )
                copies.append(copy)
            case _:
                pass
    return replace(inventory, copies=copies, records=records["record"], agreed=records["agreed"])


def with_folders(
    scan: VolumeScan, hosts: Mapping[str, Host], groups: Iterable[VolumeGroup]
) -> VolumeScan:
    """Adds which phones have the sources of the groups' bind mounts, and with files or without."""
    if not (paths := sorted({path for group in groups for path in group.folders})):
        return scan

    def ask(host: Host) -> dict[str, bool]:
        states = zip(paths, on_phones.run(host, "phone_folders.sh", *paths).split(), strict=True)
        return {path: state == "filled" for path, state in states if state != "missing"}

    answering = {phone: hosts[phone] for phone in scan.inventories if phone in hosts}
    return replace(scan, folders=query_reachable(ask, answering))


def with_ages(scan: VolumeScan, hosts: Mapping[str, Host], volumes: Collection[str]) -> VolumeScan:
    """Adds size and modification time to the scanned copies of ``volumes``. Pass :data:`ALL` to
    measure every volume."""
    asked = {
        phone: hosts[phone]
        for phone, inventory in scan.inventories.items()
        if any(volumes == ALL or copy.volume in volumes for copy in inventory.copies)
    }
    measured = query_reachable(lambda host: read(host, sorted(volumes)), asked)
    failed = [phone for phone in asked if phone not in measured]
    latest = {**scan.inventories, **measured}
    inventories = {phone: inventory for phone, inventory in latest.items() if phone not in failed}
    return replace(scan, inventories=inventories, silent=[*scan.silent, *failed])


def complete(
    scan: VolumeScan,
    hosts: Mapping[str, Host],
    volumes: Mapping[str, VolumeGroup | None],
    *,
    copies: bool = False,
    away: bool = False,
) -> VolumeScan:
    """Adds the modification times and scheduled backups needed to find each volume's current data.

    Both are slow to read, and a healthy lab needs neither. ``copies`` is true if the lab has
    scheduled backups, and ``away`` is true if those backups are stored outside the lab.
    """
    verdicts = [decide(volume, scan, group) for volume, group in volumes.items()]
    scan = with_needed_ages(scan, hosts, verdicts)
    homeless = [
        verdict
        for verdict in verdicts
        if not verdict.homes and verdict.outcome is not DataState.DIVERGED
    ]
    # Old backups remain after backups are disabled. They must not block a new volume.
    wanted = [verdict.volume for verdict in homeless if copies or verdict.needs_user]
    if not wanted:
        return scan
    return _with_scheduled_copies(scan, hosts, wanted, copies=copies, away=away)


def with_needed_ages(
    scan: VolumeScan, hosts: Mapping[str, Host], verdicts: Iterable[VolumeVerdict]
) -> VolumeScan:
    """Adds to the scan only the modification times that could decide which copy is current."""
    contested = [verdict.volume for verdict in verdicts if verdict.needs_ages()]
    return with_ages(scan, hosts, contested) if contested else scan


def volumes_of(groups: Iterable[VolumeGroup]) -> dict[str, VolumeGroup | None]:
    """Maps each volume to its group of volumes that must share a phone."""
    return {volume: group for group in groups for volume in group.volumes}


def _with_scheduled_copies(
    scan: VolumeScan,
    hosts: Mapping[str, Host],
    volumes: Collection[str],
    *,
    copies: bool,
    away: bool,
) -> VolumeScan:
    """Adds each volume's newest scheduled backup to the scan, or why its backups are unreadable."""
    readers = _phones_with_docker(scan)
    keepers = _backup_keepers(hosts, readers, volumes, has_backups=copies)
    is_any_phone_off = any(phone not in scan.inventories for phone in scan.nodes)
    is_any_phone_gone = any(scan.is_gone(phone) for phone in hosts)

    newest: dict[str, Snapshot] = {}
    reader_of: dict[str, Host] = {}
    unreadable = dict(scan.unreadable)
    for volume in volumes:
        may_have_had_data = bool(scan.stored.homes.get(volume)) or is_any_phone_gone
        # A phone that is off may keep a backup, but must not block a new volume.
        may_miss_keeper = copies and is_any_phone_off and may_have_had_data
        may_be_in_lab = bool(keepers[volume]) or may_miss_keeper
        if not may_be_in_lab and not away:
            continue
        if readers:
            reader_of[volume] = hosts[_best_reader(keepers[volume] or readers, scan)]
            task = "newest" if may_be_in_lab else "newest_away"
            try:
                if backups := _scheduled(reader_of[volume], scan.passwords, task, volume):
                    newest[volume] = backups[0]
            except PhoneError as error:
                unreadable[volume] = str(error)
        elif may_have_had_data:
            unreadable[volume] = (
                f"Scheduled backups of {volume} may exist, but no phone can read them yet"
            )
    chosen = _of_one_moment(newest, reader_of, scan.passwords)
    archived = [_as_copy(hosts, volume, backup) for volume, backup in chosen.items()]
    return replace(scan, archived=[*scan.archived, *archived], unreadable=unreadable)


def _of_one_moment(
    newest: Mapping[str, Snapshot], reader_of: Mapping[str, Host], passwords: lending.Passwords
) -> dict[str, Snapshot]:
    """Goes back to backups that fit together, if a phone died between those of one moment. `status`
    then offers the newer one."""
    listed: dict[str, list[Snapshot]] = {}
    for volume in moments.misfits(newest):
        listed[volume] = [newest[volume]]
        # Without the list, the newest backup is the only one that is known.
        with suppress(PhoneError):
            backups = _scheduled(reader_of[volume], passwords, "list", volume)
            listed[volume] += [
                backup for backup in backups if not backup.is_behind and backup != newest[volume]
            ]
    return {**newest, **moments.choose(listed, listed)}


def _phones_with_docker(scan: VolumeScan) -> list[str]:
    """Returns the configured phones whose Docker responds."""
    answering = [phone for phone in scan.nodes if phone in scan.inventories]
    return [phone for phone in answering if not scan.inventories[phone].fault]


def _backup_keepers(
    hosts: Mapping[str, Host], phones: Sequence[str], volumes: Collection[str], *, has_backups: bool
) -> dict[str, list[str]]:
    """Returns, for each volume, those of the ``phones`` that may keep a scheduled backup of it."""

    def kept_on(phone: str) -> Collection[str]:
        try:
            return copied_volumes(on_phones.run(hosts[phone], READ_SCRIPT, "report"))
        except UnreachableError:
            raise
        except PhoneError:
            # A phone that cannot list its backups may keep any of them.
            return volumes if has_backups else ()

    kept = dict(zip(phones, map_all(kept_on, phones), strict=True))
    return {volume: [phone for phone in phones if volume in kept[phone]] for volume in volumes}


def _best_reader(phones: Sequence[str], scan: VolumeScan) -> str:
    for phone in phones:
        # A replaced phone gets the addresses of the backup repositories only during `up`.
        if phone not in scan.replaced:
            return phone
    return phones[0]


def newest_scheduled(
    hosts: Mapping[str, Host],
    asked: str,
    volume: str,
    maker: str = "",
    *,
    only_away: bool = False,
    passwords: lending.Passwords = (),
) -> Copy | None:
    """Returns the volume's newest scheduled backup, optionally only from the phone ``maker``, or
    only outside the lab. Raises PhoneError if the phone ``asked`` finds none, and cannot read some
    restic repository."""
    task = "newest_away" if only_away else "newest"
    backups = _scheduled(hosts[asked], passwords, task, volume, maker)
    return _as_copy(hosts, volume, backups[0]) if backups else None


def _scheduled(
    reader: Host, passwords: lending.Passwords, task: str, volume: str, maker: str = ""
) -> list[Snapshot]:
    lines = lending.read(reader, passwords, task, volume, maker).splitlines()
    return [Snapshot.parse(line) for line in lines if line and not line.startswith("unread ")]


def _as_copy(hosts: Mapping[str, Host], volume: str, snapshot: Snapshot) -> Copy:
    key = hosts[snapshot.maker].host_key if snapshot.maker in hosts else ""
    return Copy(
        volume=volume,
        phone=snapshot.maker,
        kind=Kind.SCHEDULED,
        written=Timestamp(parse_time(snapshot.time).timestamp()),
        size=snapshot.size,
        is_orphan=bool(key) and snapshot.machine not in ("-", machine(key)),
        as_of=snapshot.as_of,
    )
