"""Scans of three phones with copies of the volume ``s_one``, for tests of the decision."""

from functools import partial

from components.placement.constraints import Node
from components.placement.groups import VolumeGroup
from components.storage.failover.program.record import Record
from components.storage.volumes.scan_model import Copy, Inventory, Kind, StoredHomes, VolumeScan

VOLUME = "s_one"
GROUP = VolumeGroup(stack="s", volumes={VOLUME: {}}, services={"s_db": []}, failover=True)
IN_USE = frozenset({"s_db"})


def _copy(kind, phone, **facts):
    stack = "s" if kind in (Kind.LIVE, Kind.SNAPSHOT) else ""
    name = f"{VOLUME}.moved-1" if kind is Kind.SET_ASIDE else ""
    generation = 1 if stack or kind is Kind.PLAIN else 0
    facts = {"generation": generation, **facts}
    return Copy(volume=VOLUME, phone=phone, kind=kind, stack=stack, name=name, **facts)


plain, live, snapshot, set_aside, scheduled = (
    partial(_copy, kind)
    for kind in (Kind.PLAIN, Kind.LIVE, Kind.SNAPSHOT, Kind.SET_ASIDE, Kind.SCHEDULED)
)


def scan(*copies, phones="abc", silent="", records=None, agreed="0", state=None, **more):
    """``records`` are by phone, and ``agreed`` is the swarm's. ``state`` has the home and the
    generation of the last `up`. ``removed`` phones are not in the lab's file, and ``known_as`` has
    the old names of phones."""
    stack, removed = more.pop("stack", "s"), more.pop("removed", "")
    known_as = more.pop("known_as", {})
    homes, generations = ({VOLUME: [*state[0]]}, {VOLUME: state[1]}) if state else ({}, {})
    return VolumeScan(
        nodes={name: Node(name=name, role="manager") for name in phones if name not in [*removed]},
        inventories={
            name: Inventory(
                copies=[copy for copy in copies if copy.phone == name and copy.is_on_phone],
                records={stack: Record.parse((records or {}).get(name, "0"))},
                agreed={stack: Record.parse(agreed)},
                known_as=known_as.get(name, name),
            )
            for name in phones
            if name not in [*silent]
        },
        silent=[*silent],
        archived=[copy for copy in copies if not copy.is_on_phone],
        stored=StoredHomes(homes=homes, generations=generations),
        **more,
    )
