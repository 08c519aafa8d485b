"""`update --keep`: writes the versions that the lab has installed into the lock file."""

from dataclasses import replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from components.images import lock_file
from components.images.update_record import Stage, Update, Versions
from components.project.hints import hint
from components.volumes import image_records
from components.volumes.image_history import is_same_image
from components.volumes.version_model import Downgrade

from . import data, installed, renames, services, steps, update, versions
from .running_lab import RunningLab


def keep(app: RunningLab) -> None:
    """Pins the stack's installed image versions in the lock file. Also ends an unfinished update,
    without watching the stack's health, and cancels one that has changed no data.

    Raises:
        OperationError, PhoneError: a rollback has replaced data, or the stack does not start.
    """
    lab, stack_lock = app.lab, app.own_lock()
    pending = stack_lock.update
    if pending and pending.stage is Stage.COPYING:
        # The installed version is still the old one.
        update.undo(app, yes=True)
        return
    if pending:
        pending = renames.followed(pending, installed.in_files(app))
        if pending.stage is Stage.RESTORING:
            pending = _cancel_rollback(app, pending)
        app.release(pending)
    kept = _missing_in_files(app)
    if not kept and not pending:
        app.echo(f"{app.stack} has no version that your files would revert")
        return
    if pending and pending.stage is Stage.TRYING:
        last = steps.installed(pending)
    else:
        last = installed.forgotten_update(app) or stack_lock.last_update
    kept = {**(pending.versions if pending else {}), **kept}
    lock.name_in_lab(lab.stack, lab.configured, app.echo)
    app.save(replace(stack_lock.with_versions(app.spec, kept), update=None, last_update=last))
    if not app.up():
        raise OperationError(f"`up` has failed. Remove the cause, and run `{hint('up')}`")
    if app.stopped():
        # `update` has stopped them without Pulumi, so `up` may have seen nothing to do.
        with app.manager() as manager:
            services.resume(manager, app.stack, kept)
    names = ", ".join(sorted({version.name() for version in kept.values()}))
    app.echo(f"{app.stack} keeps {names}. Commit {lock.name_of(lab.stack, lab.configured)}")


def _cancel_rollback(app: RunningLab, pending: Update) -> Update:
    if not data.cancel_rollback(app.lab, pending, app.locate(pending.volumes)):
        unfinished = lock_file.unfinished(app.stack, pending)
        raise OperationError(f"the rollback may already have replaced data, and {unfinished}")
    app.echo(f"the rollback of {app.stack} has changed no data, and is cancelled")
    return replace(pending, stage=Stage.TRYING)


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
