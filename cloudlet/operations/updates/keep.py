"""`update --keep`: writes the versions that the lab has installed into the lock file."""

from dataclasses import replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from components.images.versions.update_record import Stage, Versions
from components.project.hints import hint
from components.storage.downgrades import image_records
from components.storage.downgrades.image_history import is_same_image
from components.storage.downgrades.version_model import Downgrade
from components.storage.updates import data, services, steps
from components.storage.updates.swarm_lab import SwarmLab

from . import installed, journals, renames, undo, versions
from .running_lab import RunningLab


def keep(app: RunningLab) -> None:
    """Pins the stack's installed image versions in the lock file. Also ends an unfinished update,
    without watching the stack's health, and cancels one that has changed no data.

    Raises:
        OperationError, PhoneError: a rollback has replaced data, or the stack does not start.
    """
    pending, lab = journals.unfinished(app)
    if pending:
        pending = renames.followed(pending, installed.in_files(app))
    if pending and pending.stage in (Stage.COPYING, Stage.RESTARTING):
        # The installed version is the old one.
        app.echo(undo.go_back(app, pending, lab))
        return
    if lab:
        _close(app, lab)
    kept = {**(pending.new if pending else {}), **_missing_in_files(app)}
    if not kept:
        app.echo(f"{app.stack} has no version that your files would revert")
        return
    lock.name_in_lab(app.lab.stack, app.lab.configured, app.echo)
    stack_lock, last = app.own_lock(), installed.last_update_of(app)
    if pending:
        last = steps.installed(pending)
        stack_lock = stack_lock.at_stage(app.spec, last).with_result(last)
    app.save(replace(stack_lock.with_versions(app.spec, kept), last_update=last))
    if not app.up():
        raise OperationError(f"`up` has failed. Remove the cause, and run `{hint('up')}`")
    names = ", ".join(sorted({version.shown for version in kept.values()}))
    app.echo(f"{app.stack} keeps {names}. Commit {app.lock_name}")


def _close(app: RunningLab, lab: SwarmLab) -> None:
    """Ends the update as it is. Only `up` starts the stack, whose services may have old images."""
    update = lab.journal.update
    if update.stage is Stage.RESTORING:
        if not data.cancel_rollback(app.lab.hosts, update, lab.locate(update.volumes)):
            raise OperationError(
                f"the rollback of {app.stack} may already have replaced data; "
                f"`{hint('up')}` ends it"
            )
        app.echo(f"the rollback of {app.stack} has changed no data, and is cancelled")
    with app.manager() as manager:
        others = {*services.held(manager, lab.journal)} - app.services().keys()
        services.start(manager, lab.journal, others)
        services.postpone(manager, lab.journal)
    lab.close()


def _missing_in_files(app: RunningLab) -> Versions:
    """Returns the installed image versions that `up` would revert, such as those set by hand."""
    wanted, state = installed.in_files(app), recorded.read(app.lab.stack).versions
    with app.manager() as manager:
        deployed = image_records.view_of(manager).deployed
    images = {
        service.service: service.image
        for service in deployed
        if service.image and service.service in wanted and service.service in state
        if not is_same_image(service.image, state[service.service].reference())
    }
    for finding in installed.check(app, wanted).findings:
        if isinstance(finding, Downgrade):
            images[finding.service] = finding.later[-1].image
    known = [*state.values()]
    return {
        name: versions.locked(image, known)
        if "@" in image
        else versions.resolved(image, app.lab.configured, known)
        for name, image in images.items()
    }
