"""The steps of an update and of its rollback. All their I/O goes through :class:`Lab`.

    COPYING ──► TRYING ──► DONE
       │         │  ▲        │ --undo
       │         ▼  │        │
       │       RESTORING ◄───┘
       ▼         │
    RESTARTING ◄─┘

Before a stage begins, it is written to the lock file with the image versions that may run in it.
Each step can safely run twice. So after a kill or a power cut, the next run repeats that stage.
"""

import time
from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from enum import Enum, auto
from functools import partial
from typing import Protocol

from cloudlet.operations.errors import OperationError
from components.images.update_record import Stage, Update
from components.project.errors import CloudletError
from components.volumes import stores
from components.volumes.scan_model import MOVED


class UpdateOutcome(Enum):
    """The result of an update."""

    UPDATED = auto()
    ROLLED_BACK = auto()
    # The new version has failed, but the copy of the old data no longer exists.
    ROLLBACK_IMPOSSIBLE = auto()
    # The old data is back, but Swarm does not have the old version.
    WRONG_VERSION = auto()


@dataclass(frozen=True, kw_only=True)
class UpdateResult:
    """A finished update. ``fault`` says why the version that now runs is unhealthy, if it is."""

    outcome: UpdateOutcome
    update: Update
    fault: str = ""


@dataclass(frozen=True, kw_only=True)
class DataLocations:
    """The phones that store a stack's data. ``homes`` has the phone with each volume's current
    data, ``holders`` the phones with each pre-update backup, and ``unreachable`` each unreachable
    phone's error. ``in_stores`` names the volumes that may be replicated for failover."""

    homes: Mapping[str, str]
    holders: Mapping[str, Sequence[str]] = field(default_factory=dict[str, Sequence[str]])
    unreachable: Mapping[str, str] = field(default_factory=dict[str, str])
    in_stores: Collection[str] = ()


class Lab(Protocol):
    """The interface through which an update acts on one stack: it reaches the phones, writes the
    lock file, and runs `up`. A failed step raises OperationError or PhoneError."""

    def now(self) -> int: ...

    def echo(self, line: str, /) -> None: ...

    def record(self, update: Update) -> None:
        """Writes the update's stage and versions into the lock file, atomically and durably."""

    def close(self, update: Update) -> None:
        """Records that the update has ended. An update in the stage DONE can be undone later."""

    def locate(self, volumes: Collection[str]) -> DataLocations:
        """Locates the volumes. Fails unless exactly one reachable phone serves each."""
        ...

    def stop(self, update: Update) -> None:
        """Stops all tasks of the stack, until :meth:`up` or :meth:`resume`. Also stops the other
        services that mount the update's volumes, until :meth:`release`."""

    def release(self, update: Update) -> None:
        """Starts the services of other stacks that :meth:`stop` has stopped."""

    def keep(self, volume: str, name: str, phone: str, *, is_replaced: bool) -> None:
        """Copies a volume into the backup volume ``name``. The flag ``is_replaced`` says that the
        volume's files are about to be replaced, so the copy may use hard links."""

    def put_back(self, name: str, source: str, volume: str, home: str, mark: str) -> bool:
        """Replaces the files of ``volume`` on the phone ``home`` with the backup volume ``name``
        from the phone ``source``. ``mark``, the rollback's Unix time, is
        stored with the volume, so that :meth:`await_standby` can recognize the restored data.
        Returns False if it used hard links, so that the backup must go before a service starts."""
        ...

    def await_standby(self, volumes: Collection[str], home: str, mark: str) -> None:
        """Waits until no standby phone can take over with data from before the rollback."""

    def drop(self, name: str, phone: str) -> None:
        """Deletes an update's backup volume, if the phone has it."""

    def up(self) -> bool:
        """Deploys the lock file's images, and returns whether that succeeded for this stack."""
        ...

    def resume(self, update: Update) -> None:
        """Starts the stopped services with their pre-update images, without running `up`."""

    def mismatch(self, update: Update) -> str:
        """Names the services that Swarm has in a different version than this stage's, if any."""
        ...

    def watch(self, update: Update) -> str:
        """Watches the stack after its start, and returns why it is unhealthy; empty if healthy."""
        ...


def copy_name(volume: str, moment: int) -> str:
    """Returns the name of a volume's backup, ``NAME.moved-<time>``, as the phones write it."""
    return f"{volume}{MOVED}{time.strftime('%Y%m%d-%H%M%S', time.gmtime(moment))}"


def undoing(update: Update, now: int) -> Update:
    """Returns the update advanced to the first stage of its rollback."""
    if update.stage is Stage.COPYING:
        return replace(update, stage=Stage.RESTARTING)
    if update.stage in (Stage.TRYING, Stage.DONE):
        return replace(update, stage=Stage.RESTORING, undone=max(now, update.began + 1))
    return update


def installed(update: Update) -> Update:
    """Returns the update as ended with the new version, so that it can be undone."""
    return replace(update, stage=Stage.DONE, is_undo=False, undone=0, set_aside={}, intact=())


def sources(update: Update, places: DataLocations) -> dict[str, str] | None:
    """Returns the phone with each volume's pre-update backup; ``None`` if one no longer exists.

    Raises:
        OperationError: the phone of a backup is unreachable.
    """
    phones: dict[str, str] = {}
    for volume in update.volumes:
        name, phone = copy_name(volume, update.began), update.copies.get(volume, "")
        if phone in places.unreachable:
            raise OperationError(
                f"the old data of {volume} is on {phone}. {places.unreachable[phone]}. If it is "
                "permanently lost, remove it from the lab's file"
            )
        holders = places.holders.get(name, ())
        if not phone or not holders:
            return None
        # The phone may have a new name.
        phones[volume] = phone if phone in holders else holders[0]
    return phones


def run(
    update: Update, lab: Lab, confirm_rollback: Callable[[Update], None] = lambda _: None
) -> UpdateResult:
    """Starts or resumes an update of a stack's images, and runs it to its end. The function
    ``confirm_rollback`` runs before a failed version is rolled back, and may raise to keep it."""
    stages = {
        Stage.COPYING: _copy,
        Stage.TRYING: partial(_try, confirm_rollback=confirm_rollback),
        Stage.RESTORING: _restore,
        Stage.RESTARTING: _restart,
    }
    while True:
        lab.record(update)
        following = stages[update.stage](update, lab)
        if isinstance(following, UpdateResult):
            lab.close(following.update)
            return following
        update = following


def _copy(update: Update, lab: Lab) -> Update:
    homes = update.copies
    try:
        if update.volumes:
            lab.stop(update)
            homes = lab.locate(update.volumes).homes
            # An undo must find a copy that a killed run has left incomplete.
            lab.record(replace(update, copies=homes))
        for volume, home in homes.items():
            lab.echo(f"copying {volume} on {home}")
            lab.keep(volume, copy_name(volume, update.began), home, is_replaced=False)
    except CloudletError as error:
        lab.echo(f"{error}\nThe pre-update backup failed, so the old version starts again")
        return replace(update, stage=Stage.RESTARTING, copies=homes)
    return replace(update, stage=Stage.TRYING, copies=homes)


def _try(
    update: Update, lab: Lab, confirm_rollback: Callable[[Update], None]
) -> Update | UpdateResult:
    lab.echo("starting the new version")
    lab.release(update)
    fault = "`up` has failed; its reason is above"
    if lab.up():
        fault = lab.watch(update) or lab.mismatch(update)
    if not fault:
        return UpdateResult(outcome=UpdateOutcome.UPDATED, update=installed(update))
    # If a phone is off, this fails, and the next run gives the new version a second trial.
    if sources(update, lab.locate(update.volumes)) is None:
        return UpdateResult(outcome=UpdateOutcome.ROLLBACK_IMPOSSIBLE, update=update, fault=fault)
    lab.echo(fault)
    confirm_rollback(update)
    lab.echo("Rolling back the update")
    return undoing(update, lab.now())


def _restore(update: Update, lab: Lab) -> Update:
    if not update.volumes:
        return replace(update, stage=Stage.RESTARTING)
    lab.stop(update)
    places = lab.locate(update.volumes)
    source_phones = sources(update, places)
    if source_phones is None:
        lab.echo("A pre-update backup is missing, so only the new version may start")
        for volume in update.volumes:
            name = copy_name(volume, update.undone)
            for phone in places.holders.get(name, ()):
                lab.echo(
                    f"{volume} may lack the new version's writes. {stores.kept_as(name, phone)}"
                )
        # The other copies may share their files with the volumes.
        return replace(update, stage=Stage.TRYING, copies={})
    mark, intact = str(update.undone), list[str]()
    for volume, home in places.homes.items():
        name = copy_name(volume, update.undone)
        # An earlier run may have replaced the volume since it made this copy.
        if home not in places.holders.get(name, ()):
            lab.keep(volume, name, home, is_replaced=True)
        lab.echo(f"putting the old data back into {volume}")
        if lab.put_back(copy_name(volume, update.began), source_phones[volume], volume, home, mark):
            intact.append(volume)
    for home in sorted({places.homes[volume] for volume in places.in_stores}):
        lab.await_standby(
            [volume for volume in places.in_stores if places.homes[volume] == home], home, mark
        )
    # A copy on the primary phone has become the volume. A copy on another phone stays.
    used_up = {
        volume: phone for volume, phone in source_phones.items() if phone == places.homes[volume]
    }
    return replace(
        update, stage=Stage.RESTARTING, copies=used_up, set_aside=places.homes, intact=intact
    )


def _restart(update: Update, lab: Lab) -> UpdateResult:
    intact = {volume: phone for volume, phone in update.copies.items() if volume in update.intact}
    _drop_copies(update, update.copies.keys() - intact.keys(), lab)
    lab.echo("starting the old version")
    lab.release(update)
    if not lab.up():
        # The reason may be a different stack, which must not keep this one down.
        lab.echo("`up` has failed, so cloudlet starts the old version without it")
        lab.resume(update)
    fault, mismatch = lab.watch(update), lab.mismatch(update)
    for volume, phone in update.set_aside.items():
        name = copy_name(volume, update.undone)
        lab.echo(f"{volume} lacks the new version's writes. {stores.kept_as(name, phone)}")
    if fault or mismatch:
        for volume, phone in intact.items():
            lab.echo(stores.kept_as(copy_name(volume, update.began), phone))
    else:
        _drop_copies(update, intact, lab)
    if mismatch and update.undone:
        # The lock file must not start the old version on data that the new one has migrated again.
        again = installed(replace(update, copies=intact))
        return UpdateResult(outcome=UpdateOutcome.WRONG_VERSION, update=again, fault=mismatch)
    return UpdateResult(outcome=UpdateOutcome.ROLLED_BACK, update=update, fault=mismatch or fault)


def drop_superseded(previous: Update, latest: Update, lab: Lab) -> None:
    """Deletes the pre-update backups of ``previous``, which can no longer be undone, if both
    updates were unattended. A volume that ``latest`` has not copied keeps its backup."""
    if previous.is_unattended and latest.is_unattended and previous.began != latest.began:
        _drop_copies(previous, previous.copies.keys() & latest.copies.keys(), lab)


def _drop_copies(update: Update, volumes: Collection[str], lab: Lab) -> None:
    for volume in sorted(volumes):
        # If this fails, the copy stays, and `volumes` lists it.
        with suppress(CloudletError):
            lab.drop(copy_name(volume, update.began), update.copies[volume])
