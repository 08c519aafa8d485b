"""Compares the image versions in the compose and lock files with those installed in the lab."""

import sys
from collections.abc import Collection, Mapping
from contextlib import suppress
from dataclasses import replace
from itertools import pairwise

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from components.images import image_lock, lock_file
from components.images.image_lock import Locked
from components.images.update_record import Stage, Update
from components.names import proxy
from components.project.run_options import RunOptions
from components.remote.ssh import PhoneError
from components.services import stack_order
from components.volumes import downgrade_inputs, image_records
from components.volumes.downgrade_check import Policy, downgrade_policy, new_image_policy, rule
from components.volumes.image_history import ImageRecord, is_same_image
from components.volumes.version_model import VersionVerdict

from . import data, renames, steps, versions
from .running_lab import RunningLab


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


def check(app: RunningLab, images: Mapping[str, str]) -> VersionVerdict:
    """Checks whether these images would be a downgrade for the stack's volumes. Also adds the
    running images to each volume's list of images that used it, so that its backup names them."""
    with app.manager() as manager:
        records = image_records.LabRecords(
            app.lab.hosts, image_records.view_of(manager), app.registries
        )
    planned = downgrade_inputs.planned(app.spec, images, app.own_lock())
    verdict = records.check(planned, downgrade_inputs.declared(app.specs.values()))
    # A full disk must not prevent the rollback that frees space.
    with suppress(PhoneError):
        records.store(verdict.observed)
    return verdict


def confirm_update(app: RunningLab, images: Mapping[str, str], *, yes: bool) -> None:
    """Raises OperationError if `up` would refuse these images, or the user declines a downgrade."""
    ruling = rule(app.stack, check(app, images), Policy.ASK)
    if ruling.refusal:
        raise OperationError(ruling.refusal)
    question = ruling.question or "\n".join(ruling.warnings)
    # In a script, `up` warns instead.
    if question and (app.is_unattended or sys.stdin.isatty()):
        app.confirm(question, yes=yes)


def check_needed_stacks(app: RunningLab) -> None:
    """Raises OperationError if `up` would refuse a stack that must be deployed before this one.
    The update would stop its stack, and could not start the new version."""
    options = RunOptions(updating=app.stack, unattended=app.is_unattended)
    for name in stack_order.arrange(app.specs).with_needs(app.stack)[:-1]:
        needed = replace(app, spec=app.specs[name])
        if name in proxy.STACKS or not downgrade_inputs.has_data(needed.spec):
            continue
        policy, on_new_image = downgrade_policy(name, options), new_image_policy(name, options)
        pending = needed.own_lock().update
        refusal = rule(name, check(needed, in_files(needed)), policy, pending, on_new_image).refusal
        if pending and app.is_unattended:
            refusal = lock_file.unfinished(name, pending)
        if refusal:
            raise OperationError(
                f"{app.stack} needs {name}, which must be deployed first; nothing was done\n"
                f"{refusal}"
            )


def forgotten_update(app: RunningLab) -> Update | None:
    """Returns the Swarm stack's last image update if the lock file does not record it. The update
    is reconstructed from the list of past images that the phones store with each volume."""
    images, stack_lock = in_files(app), app.own_lock()
    update = last_update(check(app, images).observed, images)
    known = stack_lock.last_update
    if update is None or (known and known.began >= update.began):
        return None
    # After an undo, the history ends with the previous update. A repeated command must not undo
    # that one, too, unless the files ask for its old version.
    is_wanted = all(is_same_image(images[key], new.reference()) for key, new in update.new.items())
    if stack_lock.undone > update.began and is_wanted:
        return None
    exclusive, others = data.written_data(app.stack, app.specs)
    # A second stack may have begun to share a volume since the update.
    pinned = {name for service in app.spec.services.values() for name in service.pinned_volumes}
    places = data.locate(app.lab, [*exclusive, *pinned.intersection(others)])
    copies = {
        volume: holders[0]
        for volume in places.homes
        if (holders := places.holders.get(steps.copy_name(volume, update.began)))
    }
    old = dict(update.old)
    for volume, phone in copies.items():
        # A service that this update left alone may have got a newer image since.
        copy = image_records.read(app.lab.host(phone)).get(steps.copy_name(volume, update.began))
        then = replace(update, old=_last_versions(copy.record if copy else {}, app.stack), new={})
        old = {**renames.followed(then, images).old, **old}
    volumes = [name for name in sorted(places.homes) if name in exclusive or name in copies]
    return replace(update, old=old, volumes=volumes, copies=copies)


def last_update(records: Mapping[str, ImageRecord], services: Collection[str]) -> Update | None:
    """Reconstructs these services' last update from the volumes' image history. Does no I/O."""
    changes = [
        (name, before, run)
        for record in records.values()
        for name in services
        if name in record
        for before, run in pairwise(record[name].runs)
        if run.update and "@" in before.image
    ]
    if not changes:
        return None
    began = max(run.update for _, _, run in changes)
    changes = [change for change in changes if change[2].update == began]
    return Update(
        stage=Stage.DONE,
        began=began,
        old={name: versions.locked(before.image) for name, before, _ in changes},
        new={name: versions.locked(run.image) for name, _, run in changes},
    )


def _last_versions(record: ImageRecord, stack: str) -> dict[str, Locked]:
    images = {name: history.runs[-1].image for name, history in record.items() if history.runs}
    return {
        key: versions.locked(image)
        for key, image in images.items()
        if key.startswith(f"{stack}_") and "@" in image
    }
