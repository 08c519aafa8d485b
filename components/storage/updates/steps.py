"""The steps of an update and of its rollback. All their I/O goes through :class:`Lab`.

    COPYING ──► TRYING ──► DONE
       │       │  │  ▲       │ undo
       │       │  ▼  │       │
       │       │ RESTORING ◄─┘
       │       ▼  ▼
       └───► RESTARTING

Before a stage begins, it is written to the stack's journal. Each step can safely run twice. So
after a kill or a power cut, the next run repeats that stage. In the stage TRYING, the rollouts of
`up` start the new version.
"""

import time
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import Protocol

from components.base.errors import CloudletError
from components.images.versions.update_record import Stage, Update
from components.project.program_terms import lab_source
from components.storage.volumes.scan_model import MOVED


class UpdateError(CloudletError):
    """A step of an update or of its rollback is impossible for now."""


class Purpose(StrEnum):
    """Why an update has made a copy of a volume. The phones store these values."""

    BEFORE_UPDATE = "before-update"
    FAILED_UPDATE = "failed-update"
    UNDONE_UPDATE = "undone-update"


@dataclass(frozen=True, kw_only=True)
class Rollback:
    """An ended rollback. Unless it ``is_done``, a pre-update backup was missing, and the stack has
    kept the new version. ``fault`` says why the old version is unhealthy, if it is."""

    update: Update
    is_done: bool = True
    fault: str = ""


@dataclass(frozen=True, kw_only=True)
class ScheduledCopy:
    """The scheduled backup, by the phone ``maker``, that has the files of an update's copy."""

    maker: str
    time: str


@dataclass(frozen=True, kw_only=True)
class DataLocations:
    """The phones that store a stack's data. ``homes`` has the phone with each volume's current
    data, ``holders`` the phones with each pre-update backup, and ``unreachable`` each unreachable
    phone's error. ``in_stores`` names the volumes that may be replicated for failover.
    ``scheduled`` has the copies for whose files the phone had no room."""

    homes: Mapping[str, str]
    holders: Mapping[str, Sequence[str]] = frozendict()
    unreachable: Mapping[str, str] = frozendict()
    in_stores: Collection[str] = ()
    scheduled: Mapping[str, ScheduledCopy] = frozendict()


class Lab(Protocol):
    """The interface through which an update acts on one stack. A failed step raises
    CloudletError."""

    def now(self) -> int: ...

    def echo(self, line: str, /) -> None: ...

    def record(self, update: Update) -> None:
        """Writes the update into the stack's journal, atomically and durably."""

    def close(self) -> None:
        """Deletes the journal, because the update has ended. Scheduled backups go on."""

    def locate(self, volumes: Collection[str]) -> DataLocations:
        """Locates the volumes. Fails unless exactly one reachable phone serves each."""
        ...

    def stop(self, spared: Collection[str] = ()) -> None:
        """Stops the stack's services, and all others that mount the update's volumes."""

    def prepare(self, volume: str, name: str, phone: str, purpose: Purpose) -> None:
        """Begins :meth:`keep` while the services run, so that only their changes remain."""

    def keep(self, volume: str, name: str, phone: str, purpose: Purpose) -> None:
        """Copies a volume into the backup volume ``name``. Except before an update, the volume's
        files are about to be replaced, so the copy may share them."""

    def keep_paused(self, names: Mapping[str, str], phone: str) -> None:
        """Completes the pre-update backups ``names`` of a phone's volumes, during one pause of the
        containers that write to them."""

    def kept(self, purpose: Purpose) -> Collection[tuple[str, str]]:
        """Returns name and phone of the stack's copies with this purpose, on reachable phones."""
        ...

    def put_back(self, name: str, source: str, volume: str, home: str, mark: str) -> bool:
        """Replaces the files of ``volume`` on the phone ``home`` with the backup volume ``name``
        from the phone ``source``. ``mark``, the rollback's Unix time, is
        stored with the volume, so that :meth:`await_standby` can recognize the restored data.
        Returns False if it used hard links, so that the backup must go before a service starts."""
        ...

    def put_back_images(self, name: str, source: str, volume: str, home: str) -> None:
        """Gives ``volume`` only the image history of the backup volume ``name``."""

    def await_standby(self, volumes: Collection[str], home: str, mark: str) -> None:
        """Waits until no standby phone can take over with data from before the rollback."""

    def lacks_room(self, name: str, phone: str) -> bool:
        """Returns whether the phone's disk has no room for its services beside the copy ``name``,
        or has had none for that copy."""
        ...

    def kept_as(self, name: str, phone: str) -> str:
        """Returns a message that says how to get at the files of a copy."""
        ...

    def drop(self, name: str, phone: str) -> None:
        """Deletes an update's backup volume, if the phone has it."""

    def start_old(self) -> str:
        """Starts the services as they were before the update. Returns why they are unhealthy;
        empty if they are healthy."""
        ...

    def start_present(self) -> None:
        """Starts the stopped services with the definitions that they have now, except those that
        lack their new image."""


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
        UpdateError: the phone of a backup is unreachable.
    """
    phones: dict[str, str] = {}
    for volume in update.volumes:
        name, phone = copy_name(volume, update.began), update.copies.get(volume, "")
        if phone in places.unreachable:
            raise UpdateError(
                f"the old data of {volume} is on {phone}. {places.unreachable[phone]}. If it is "
                f"permanently lost, remove it from {lab_source()}"
            )
        holders = places.holders.get(name, ())
        if not phone or not holders:
            return None
        # The phone may have a new name.
        phones[volume] = phone if phone in holders else holders[0]
    return phones


def back_up(update: Update, lab: Lab, spared: Collection[str] = ()) -> None:
    """Calls :func:`copy_volumes`, and records the stage TRYING."""
    lab.record(replace(copy_volumes(update, lab, spared), stage=Stage.TRYING))


def copy_volumes(update: Update, lab: Lab, spared: Collection[str] = ()) -> Update:
    """Copies the stack's volumes, and stops it for their last changes. The ``spared`` services are
    only paused. After an error, call :func:`roll_back` with the update that was last recorded."""
    prepared = lab.locate(update.volumes).homes
    # A rollback must find a copy that a killed run has left incomplete.
    update = replace(update, copies=prepared)
    lab.record(update)
    for volume, home in prepared.items():
        lab.echo(f"copying {volume} on {home}")
        lab.prepare(volume, copy_name(volume, update.began), home, Purpose.BEFORE_UPDATE)
    lab.stop(spared)
    homes = lab.locate(update.volumes).homes
    if homes != prepared:
        # A standby has taken over meanwhile.
        _drop_backups(update, [name for name in homes if homes[name] != prepared[name]], lab)
        update = replace(update, copies=homes)
        lab.record(update)
    names = {volume: copy_name(volume, update.began) for volume in homes}
    if spared:
        for home in sorted({*homes.values()}):
            own = {volume: name for volume, name in names.items() if homes[volume] == home}
            lab.echo(f"adding the last changes of {', '.join(own)}")
            lab.keep_paused(own, home)
        return update
    for volume, home in homes.items():
        lab.echo(f"adding the last changes of {volume}")
        lab.keep(volume, names[volume], home, Purpose.BEFORE_UPDATE)
    return update


def keep_data(lab: Lab) -> None:
    """Ends an update with the data as it is. All backups stay."""
    lab.start_present()
    lab.close()


def cancel(update: Update, lab: Lab) -> Rollback:
    """Ends an update in the stage TRYING whose new images have not started. No file goes back."""
    places = lab.locate(update.volumes)
    for volume, phone in (sources(update, places) or {}).items():
        lab.put_back_images(copy_name(volume, update.began), phone, volume, places.homes[volume])
    return roll_back(replace(update, stage=Stage.RESTARTING), lab)


def finish(update: Update, lab: Lab, needed: Collection[int] = ()) -> None:
    """Ends an update with the new version, and calls :func:`drop_replaced`."""
    keep_data(lab)
    drop_replaced(update, lab, needed)


def drop_replaced(update: Update, lab: Lab, needed: Collection[int]) -> None:
    """Deletes the backups of earlier updates, except those that began at the ``needed`` times."""
    if update.copies and not (update.is_downgrade or (update.old and update.only_adds)):
        _drop_others(update, [update.began, *needed], Purpose.BEFORE_UPDATE, lab)


def roll_back(update: Update, lab: Lab) -> Rollback:
    """Gives the stack its old version and data, from any stage. After an error, the journal stays,
    and the next call goes on."""
    # If a phone is off, this fails before anything stops.
    if update.stage is Stage.TRYING and sources(update, lab.locate(update.volumes)) is None:
        return _keep_new_version(update, lab)
    update = undoing(update, lab.now())
    lab.record(update)
    if update.stage is Stage.RESTORING:
        update = _restore(update, lab)
        lab.record(update)
    if update.stage is Stage.TRYING:
        return _keep_new_version(update, lab)
    return _restart(update, lab)


def _keep_new_version(update: Update, lab: Lab) -> Rollback:
    keep_data(lab)
    return Rollback(update=update, is_done=False)


def _restore(update: Update, lab: Lab) -> Update:
    # A failed version must stop at once, because it may be filling the disk.
    if update.is_undo:
        # This only saves time. The steps after the stop report what is wrong.
        with suppress(CloudletError):
            for volume, home in lab.locate(update.volumes).homes.items():
                lab.prepare(volume, copy_name(volume, update.undone), home, Purpose.UNDONE_UPDATE)
    lab.stop()
    places = lab.locate(update.volumes)
    source_phones = sources(update, places)
    if source_phones is None:
        for volume in update.volumes:
            name = copy_name(volume, update.undone)
            for phone in places.holders.get(name, ()):
                lab.echo(f"{volume} may lack the new version's writes. {lab.kept_as(name, phone)}")
        # The other copies may share their files with the volumes.
        return replace(update, stage=Stage.TRYING, copies={})
    mark, intact = str(update.undone), list[str]()
    for volume, home in places.homes.items():
        name = copy_name(volume, update.undone)
        # An earlier run may have replaced the volume since it made this copy.
        if home not in places.holders.get(name, ()):
            lab.keep(volume, name, home, purpose_of_new_data(update))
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


def purpose_of_new_data(update: Update) -> Purpose:
    """Returns why a rollback copies the files that it replaces."""
    may_have_users_writes = update.is_undo or update.may_have_served
    return Purpose.UNDONE_UPDATE if may_have_users_writes else Purpose.FAILED_UPDATE


def _restart(update: Update, lab: Lab) -> Rollback:
    intact = {volume: phone for volume, phone in update.copies.items() if volume in update.intact}
    _drop_backups(update, update.copies.keys() - intact.keys(), lab)
    has_failed = purpose_of_new_data(update) is Purpose.FAILED_UPDATE
    lines = [_set_aside(update, volume, lab, may_drop=has_failed) for volume in update.set_aside]
    lab.echo("starting the old version")
    fault = lab.start_old()
    for line in lines:
        lab.echo(line)
    if fault:
        for volume, phone in intact.items():
            lab.echo(lab.kept_as(copy_name(volume, update.began), phone))
    else:
        _drop_backups(update, intact, lab)
    lab.close()
    if update.set_aside and has_failed and not fault:
        _drop_others(update, [update.undone], Purpose.FAILED_UPDATE, lab)
    return Rollback(update=update, fault=fault)


def _set_aside(update: Update, volume: str, lab: Lab, *, may_drop: bool) -> str:
    """Returns where the new version's data is. Deletes that of a failed version if it fills the
    disk, on which the old version could not run."""
    name, phone = copy_name(volume, update.undone), update.set_aside[volume]
    lacks = f"{volume} lacks the new version's writes."
    if not may_drop:
        return f"{lacks} {lab.kept_as(name, phone)}"
    with suppress(CloudletError):
        if lab.lacks_room(name, phone):
            lab.drop(name, phone)
            return f"{lacks} {phone} has no room to keep them"
    return f"{lacks} {phone} keeps them in {name}, until another version fails"


def _drop_backups(update: Update, volumes: Collection[str], lab: Lab) -> None:
    for volume in sorted(volumes):
        _drop(copy_name(volume, update.began), update.copies[volume], lab)


def _drop_others(update: Update, moments: Collection[int], purpose: Purpose, lab: Lab) -> None:
    """Deletes the copies that are not of these times. A volume that the stack no longer has keeps
    its copy."""
    staying = {copy_name(volume, moment) for volume in update.volumes for moment in moments}
    for name, phone in lab.kept(purpose):
        if name not in staying and name.partition(MOVED)[0] in update.volumes:
            _drop(name, phone, lab)


def _drop(name: str, phone: str, lab: Lab) -> None:
    # If this fails, the copy stays, and `volumes` lists it.
    with suppress(CloudletError):
        lab.drop(name, phone)
