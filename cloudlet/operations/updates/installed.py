"""Compares the image versions in the compose and lock files with those installed in the lab."""

from collections.abc import Collection, Mapping
from dataclasses import replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from components.images.versions import image_lock
from components.images.versions.image_lock import Locked
from components.images.versions.update_record import Stage, Update, Versions
from components.storage.downgrades import downgrade_inputs, image_records
from components.storage.downgrades.image_history import OTHER_DATA, ImageRecord, is_same_image
from components.storage.downgrades.version_model import VersionVerdict
from components.storage.updates import data, folders, steps
from components.storage.updates.coverage import Coverage
from components.storage.volumes.scan_model import MOVED

from . import renames, versions
from .running_lab import RunningLab, RunningStack


def in_files(app: RunningLab) -> dict[str, str]:
    """Returns the image that `up` would give each service without ``build``.

    For an image that the lock file does not pin, `up` keeps the digest that it resolved before.
    """
    locks = lock.load(app.lab.stack, app.lab.configured).of(app.stack)
    looked_up = recorded.read(app.lab.stack).looked_up
    images: dict[str, str] = {}
    for key, service in app.spec.services.items():
        if service.build is None:
            image = image_lock.reference(locks, service.image)
            known = looked_up.get(f"stacks.{app.stack}: services.{key}.image", "")
            images[f"{app.stack}_{key}"] = known if known.partition("@")[0] == image else image
    return images


def is_in_files(app: RunningLab, update: Update) -> bool:
    """Returns false if the files name a different image than the update for one of its services."""
    images = in_files(app)
    return all(
        is_same_image(images[name], new.reference())
        for name, new in update.new.items()
        if name in images
    )


def check(app: RunningLab, images: Mapping[str, str]) -> VersionVerdict:
    """Checks whether these images would be a downgrade for the stack's volumes."""
    with app.manager() as manager:
        records = image_records.LabRecords(
            app.lab.hosts, image_records.view_of(manager), app.registries
        )
    planned = downgrade_inputs.planned(app.spec, images, app.own_lock())
    # A stack with a mistake in its file has no spec, but its services are no removed ones.
    unread = {*app.lab.configured.stacks} - app.specs.keys()
    waiting = [one.service for one in records.view.deployed if one.stack in unread]
    return records.check(planned, [*downgrade_inputs.declared(app.specs.values()), *waiting])


def pinnable(app: RunningLab, update: Update) -> Update:
    """Returns the update of a journal with only the versions that a lock file can have. That has a
    build only after an undo."""
    last = app.own_lock().last_update
    if last and last.began == update.began:
        update = replace(update, rebuilt=last.rebuilt, pages=last.pages, serving=last.serving)
    built = {f"{app.stack}_{key}" for key, service in app.spec.services.items() if service.build}
    known = [*recorded.read(app.lab.stack).versions.values(), *app.own_lock().images.values()]

    def pins(side: Versions) -> Versions:
        return {
            name: versions.locked(version.reference(), known)
            for name, version in side.items()
            if version.digest and (update.is_undo or name not in built or name in update.rebuilt)
        }

    return replace(update, old=pins(update.old), new=pins(update.new))


def last_update_of(app: RunningLab, only: str = "") -> Update | None:
    """Returns the last update of the stack, or of its service ``only``, that has not been undone.
    The lock file has only those of the command `update`, and may be older than the lab."""
    running = {name: service.image for name, service in app.services().items()}
    built = {f"{app.stack}_{key}" for key, service in app.spec.services.items() if service.build}
    images = in_files(app) | {name: running[name] for name in built & running.keys()}
    stack_lock, volumes = app.own_lock(), Coverage.of(app.spec).volumes
    known = stack_lock.last_update
    known = known if known and only in ("", *known.changed) else None
    others = (spec for name, spec in app.specs.items() if name != app.stack)
    shared = app.unread_mounts() | {
        mount.source for spec in others for one in spec.services.values() for mount in one.mounts
    }
    update = on_phones(app, images, volumes, shared, only)
    if update is None and running.keys() - images:
        # A revert may have given the services their names from before the update.
        update, images = on_phones(app, running, volumes, shared, only), running
    if update is None or (known and known.began >= update.began):
        return known
    # After an undo, the history ends with the previous update. A repeated command must not undo
    # that one, too, unless the files ask for its old version.
    is_wanted = all(is_same_image(images[key], new.reference()) for key, new in update.new.items())
    is_repeated = stack_lock.undone > update.began and only in ("", *stack_lock.failed)
    return known if is_repeated and is_wanted else update


def on_phones(
    app: RunningStack,
    images: Mapping[str, str],
    volumes: Collection[str],
    shared: Collection[str] = (),
    only: str = "",
) -> Update | None:
    """Reconstructs the last update of the services that have ``images``, or of the one ``only``,
    from the image histories of their ``volumes`` and bind mounts. A release up to 0.10.0 has made
    no backup of the ``shared`` volumes."""
    with app.manager() as manager:
        view = image_records.view_of(manager)
    other = OTHER_DATA + app.stack
    states = image_records.LabRecords(app.lab.hosts, view).volumes([*volumes, other])
    records = {volume: state.record for volume, state in states.items()}
    if (update := last_update(records, images, only)) is None:
        return None
    places = data.locate(app.lab.hosts, app.manager, volumes)
    copies = {
        volume: holders[0]
        for volume in places.homes
        if (holders := places.holders.get(steps.copy_name(volume, update.began)))
    }
    old = dict(update.old)
    for volume, phone in copies.items():
        # The backup knows all services, and also what a forced downgrade has replaced.
        copy = image_records.read(app.lab.host(phone)).get(steps.copy_name(volume, update.began))
        then = replace(update, old=_last_versions(copy.record if copy else {}, app.stack), new={})
        # A service that has only taken the name of a renamed one does not get that one's image.
        renamed = {*renames.origins(then, images).values()}
        old = {name: version for name, version in old.items() if name not in renamed}
        old |= renames.followed(then, images).old
    if other in update.volumes:
        copies |= _folder_copies(app, update.began)
    backed_up = {*copies, *({*update.volumes} - {*shared, other})}
    if other in update.volumes and not backed_up:
        return None
    return replace(update, old=old, volumes=sorted(backed_up), copies=copies)


def _folder_copies(app: RunningStack, began: int) -> dict[str, str]:
    """Returns the phone of each bind mount that has a backup from this time."""
    return {
        name: copy.phone
        for copy in data.kept_copies(app.lab.hosts)
        if folders.is_folder(name := copy.name.partition(MOVED)[0])
        if (copy.stack, copy.name) == (app.stack, steps.copy_name(name, began))
    }


def last_update(
    records: Mapping[str, ImageRecord], services: Collection[str], only: str = ""
) -> Update | None:
    """Reconstructs these services' last update from the volumes' image history. Does no I/O."""
    histories = [
        (volume, name, record[name].runs)
        for volume, record in records.items()
        for name in services
        if name in record
    ]
    times = (run.update for _, name, runs in histories if only in ("", name) for run in runs)
    began = max(times, default=0)
    if not began:
        return None
    old, new, volumes = dict[str, Locked](), dict[str, Locked](), set[str]()
    for volume, name, runs in histories:
        for index in (index for index, run in enumerate(runs) if run.update == began):
            volumes.add(volume)
            new[name] = versions.locked(runs[index].image)
            if index and "@" in runs[index - 1].image:
                old[name] = versions.locked(runs[index - 1].image)
    return Update(stage=Stage.DONE, began=began, old=old, new=new, volumes=sorted(volumes))


def _last_versions(record: ImageRecord, stack: str) -> dict[str, Locked]:
    images = {name: history.runs[-1].image for name, history in record.items() if history.runs}
    return {
        key: versions.locked(image)
        for key, image in images.items()
        if key.startswith(f"{stack}_") and "@" in image
    }
