"""Operations on a store and its volume, and what the program can see after each.

The same code drives the imitation (``ImitatedRig``) and real btrfs with Docker, on a phone. So it
imports nothing. A rig has a ``store``, ``volumes`` and a ``standby`` store, and the methods that
this file calls.
"""

VOLUME, LIVE = "app_data", "live"
PINS = ("latest", "sent.b")
# Each also gets a number, which chooses a snapshot, a pin or a generation.
OF_THE_STORE = (
    *("take_snapshot", "send", "send_changes", "send_half", "delete_snapshot"),
    *("pin", "unpin", "create_live", "restore_live", "delete_live"),
)
OF_THE_VOLUME = ("write", "seal", "seal_missing", "open", "close", "unseal", "set_aside")


async def perform(rig, operations, last):
    """Returns what it saw after each operation; and after the ``last`` one and a power cut."""
    await rig.store.make()
    await rig.standby.make()
    seen = []
    for count, (operation, number) in enumerate(operations):
        result = await _attempt(rig, operation, number, f"s{count:02}")
        seen.append([operation, result, await _observe(rig)])
    await rig.volumes.close()
    await _attempt(rig, *last, "s99")
    await rig.cut_power()
    return seen, [await _contents(rig, store) for store in (rig.store, rig.standby)]


async def _attempt(rig, operation, number, name):
    try:
        work = _work(rig, operation, number, name)
        if work is None:
            return "the program would not ask for that"
        await work
    except rig.error:
        return "failed"
    return "done"


def _work(rig, operation, number, name):
    store, volumes = rig.store, rig.volumes
    snapshots = sorted(store.snapshots())
    snapshot = snapshots[number % len(snapshots)] if snapshots else None
    is_new = snapshot and snapshots[-1] not in rig.standby.snapshots()
    has_live, is_open = store.has_live(), volumes.is_open(VOLUME)
    is_closed = has_live and not is_open
    is_free = snapshot and snapshot not in store.pins().values()
    pin = PINS[number % len(PINS)]
    is_possible, work = {
        "take_snapshot": (True, lambda: store.take_snapshot(name)),
        "send": (is_new, lambda: rig.send(snapshots[-1], "")),
        "send_changes": (
            is_new and number % len(snapshots) < len(snapshots) - 1,
            lambda: rig.send(snapshots[-1], snapshot),
        ),
        "send_half": (is_new, lambda: rig.send(snapshots[-1], "", is_cut=True)),
        "delete_snapshot": (is_free, lambda: store.delete(snapshot)),
        "pin": (snapshot, lambda: store.pin(pin, snapshot)),
        "unpin": (True, lambda: store.unpin(pin)),
        "create_live": (True, store.create_live),
        "restore_live": (snapshot and not has_live, lambda: store.restore_live(snapshot, number)),
        "delete_live": (not is_open, lambda: store.delete(LIVE)),
        "write": (True, lambda: rig.write(int(name[1:]))),
        "seal": (is_closed, lambda: volumes.seal(VOLUME)),
        "seal_missing": (True, volumes.seal_missing),
        "open": (is_closed and rig.is_sealed(), lambda: volumes.open(VOLUME)),
        "close": (True, volumes.close),
        "unseal": (is_closed, lambda: volumes.unseal(VOLUME)),
        "set_aside": (snapshot, lambda: volumes.set_aside(snapshot, VOLUME)),
    }[operation]
    return work() if is_possible else None


async def _contents(rig, store):
    names = [name for name in store.snapshots() if await store.is_complete(name)]
    names += [LIVE] * store.has_live()
    return {
        "generations": {name: store.generations(name) for name in names},
        "writes": {name: rig.writes_in(store, name) for name in names},
        "pins": dict(store.pins()),
    }


async def _observe(rig):
    store, standby = rig.store, rig.standby
    received = [name for name in standby.snapshots() if await standby.is_complete(name)]
    taken = store.snapshots() if store.has_live() else []
    seen = {
        "home": await _contents(rig, store),
        "standby": await _contents(rig, standby),
        "partial": sorted({*standby.snapshots()} - {*received}),
        "has_parent": {name: await standby.has_parent(name) for name in received},
        "is_unchanged": {name: await store.is_unchanged_since(name) for name in taken},
        "is_open": rig.volumes.is_open(VOLUME),
        "exists": rig.volumes.exists(VOLUME),
        "is_sealed": rig.is_sealed(),
        "volume": rig.volume(),
        "set_aside": sorted(rig.set_aside()),
    }
    await rig.sync()
    return seen
