"""`update --undo`: gives a stack the images and the data from before its last update."""

from dataclasses import replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.prompts import confirm
from components.base.errors import CloudletError
from components.images.versions.update_record import Stage, Update
from components.project.hints import hint
from components.project.own_program import is_in_code
from components.storage.downgrades.image_history import is_same_image
from components.storage.downgrades.version_model import Downgrade
from components.storage.updates import data, steps
from components.storage.updates.steps import Rollback
from components.storage.updates.swarm_lab import SwarmLab, describe, stays_stopped

from . import installed, journals, rollback, versions
from .running_lab import RunningLab, RunningStack


def undo(app: RunningLab, *, yes: bool) -> None:
    """Rolls back the stack's unfinished or last update, after confirmation.

    Raises:
        OperationError, PhoneError: the old version does not run.
    """
    in_lock = journals.move_out_of_lock(app)
    lab = journals.pending(app)
    last = installed.pinnable(app, lab.journal.update) if lab else in_lock
    if (last := last or installed.last_update_of(app)) is None:
        raise OperationError(f"{app.stack} has no update to undo; {_restore_advice(app.stack)}")
    _check_old_version(app.stack, last)
    last = replace(rollback.with_present_names(app, last), is_undo=True)
    if last.stage is Stage.DONE and _is_rolled_back(app, last):
        app.echo(f"the last update of {app.stack} has been rolled back already")
        last = replace(last, volumes=())
    elif last.stage in (Stage.TRYING, Stage.DONE):
        rollback.check_volumes(app, last)
        _check_backups(app, last)
        rollback.check_users(app, last)
        if last.stage is Stage.DONE:
            last = from_what_runs(app, last)
        uncopied = rollback.written_data(app.stack, app.specs)
        confirm(rollback.question(app, last, {*uncopied[0], *uncopied[1]}), yes=yes)
    app.echo(go_back(app, last, lab))


def undo_in_program(app: RunningStack, *, yes: bool) -> None:
    """Works like :func:`undo` for a Stack of the user's program, which has no lock file."""
    if lab := journals.pending(app):
        last = replace(lab.journal.update, is_undo=True)
    else:
        running = app.services()
        images = {name: service.image for name, service in running.items()}
        volumes = {volume for service in running.values() for volume in service.volumes}
        if (last := installed.on_phones(app, images, volumes)) is None:
            raise OperationError(f"{app.stack} has no update to undo")
        _check_old_version(app.stack, last)
        last = from_what_runs(app, replace(last, is_undo=True))
    if last.stage in (Stage.TRYING, Stage.DONE):
        _check_backups(app, last)
        rollback.check_users(app, last)
        confirm(rollback.question(app, last, ()), yes=yes)
    ended = _roll_back(lab or journals.for_undo(app, last), last)
    if ended.fault or not ended.is_done:
        raise OperationError(describe(app.stack, ended))
    for name in (name for name, service in app.services().items() if service.is_stopped):
        app.echo(stays_stopped(name))
    app.echo(
        f"{describe(app.stack, ended)}. Write that into the Stack's files, or the next "
        f"`{hint('up')}` installs the new version again"
    )


def from_what_runs(app: RunningStack, update: Update) -> Update:
    """Pulls the old images to undo ``update``, and returns it with the running ones as ``new``."""
    running = app.services()
    known = [*update.new.values(), *recorded.read(app.lab.stack).versions.values()]
    now = {
        name: versions.locked(running[name].image, known) for name in update.old if name in running
    }
    # After `down`, no service exists.
    now = {**update.new, **{name: version for name, version in now.items() if version.digest}}
    # A backup's record lacks the images' platforms, which must not make a service count as changed.
    same = {
        name: now[name]
        for name, old in update.old.items()
        if name in now and old.digest == now[name].digest and old.name() == now[name].name()
    }
    update = replace(update, old={**update.old, **same}, new=now)
    # `up` provides an earlier build.
    app.pull({name: old for name, old in update.old.items() if _is_pulled(update, name)})
    return update


def _is_pulled(update: Update, service: str) -> bool:
    return service not in update.rebuilt and update.old[service] != update.new.get(service)


def go_back(app: RunningLab, update: Update, lab: SwarmLab | None = None) -> str:
    """Rolls an update back, and pins its old versions. ``lab`` has the journal of an unfinished
    one. Returns the message for the user.

    Raises:
        OperationError, PhoneError: the old version does not run.
    """
    before, undoing = app.own_lock(), steps.undoing(update, app.now())
    lock.name_in_lab(app.lab.stack, app.lab.configured, app.echo)
    ended = Rollback(update=undoing)
    if update.volumes:
        lab = lab or journals.for_undo(app, update)
        # With a journal, the next `up` ends the rollback, and then finds the old versions pinned.
        lab.record(undoing)
        app.save(before.rolled_back(app.spec, undoing))
        ended = _roll_back(lab, undoing)
        if not ended.is_done:
            app.save(before)
            raise OperationError(describe(app.stack, ended))
        if not update.old:
            # `up` would install the new version again.
            return f"{describe(app.stack, ended)}. Write its old tags, and run `{hint('up')}`"
    else:
        app.save(before.rolled_back(app.spec, undoing))
    app.allow_start()
    is_deployed = app.up(undoes=True)
    if not is_deployed and ended.fault:
        raise OperationError(describe(app.stack, ended))
    if not is_deployed and not update.volumes:
        raise OperationError(f"`up` has failed. Remove the cause, and run `{hint('up')}`")
    if not is_deployed:
        app.echo(f"warning: `up` has failed. Remove the cause above, and run `{hint('up')}`")
    return f"{describe(app.stack, replace(ended, fault=''))}. Commit {app.lock_name}"


def _roll_back(lab: SwarmLab, update: Update) -> Rollback:
    stack = lab.journal.stack
    again = f"The rollback of {stack} has not ended; `{hint('up')}` ends it"
    if not is_in_code(stack):
        keep = hint("update", app=stack, keep=True)
        again += f". `{keep}` cancels it, unless it has replaced data"
    try:
        return steps.roll_back(update, lab)
    except CloudletError as error:
        raise OperationError(f"{error}\nNo data is lost. {again}") from None
    except KeyboardInterrupt:
        lab.site.echo(again)
        raise


def _check_old_version(stack: str, update: Update) -> None:
    """Raises OperationError if an update has only added services, which an undo would start on the
    old data again."""
    if update.stage is Stage.DONE and update.only_adds:
        added = update.changed
        copies = " ".join(steps.copy_name(volume, update.began) for volume in update.volumes)
        raise OperationError(
            f"the last update of {stack} has added {', '.join(added)}, which has no old version; "
            f"nothing was done. Take that edit back, and run `{hint('up')}`. Then "
            f"`{hint('restore', volumes=copies)}` brings back the data from before it"
        )


def _is_rolled_back(app: RunningLab, update: Update) -> bool:
    """Returns whether the `up` of an interrupted `update` has put the old version and its backups
    back, which the lock file does not know."""
    images = {name: service.image for name, service in app.services().items()}
    has_old_images = all(
        is_same_image(images.get(name, ""), old.reference()) for name, old in update.old.items()
    )
    if not (update.volumes and has_old_images):
        return False
    if any(isinstance(one, Downgrade) for one in installed.check(app, images).findings):
        return False
    return steps.sources(update, data.locate(app.lab.hosts, app.manager, update.volumes)) is None


def _check_backups(app: RunningStack, update: Update) -> None:
    places = data.locate(app.lab.hosts, app.manager, update.volumes)
    if places.homes.keys() < {*update.volumes} or steps.sources(update, places) is None:
        names = ", ".join(steps.copy_name(volume, update.began) for volume in update.volumes)
        raise OperationError(
            f"the old data of {app.stack} is missing ({names}), and the old version must not "
            f"start on the new data; nothing was done. {_restore_advice(app.stack)}"
        )
    data.check_room_for_rollback(app.lab.hosts, app.stack, update, places)


def _restore_advice(stack: str) -> str:
    restore = hint("restore", file="<file>", volumes=stack, images=True)
    if is_in_code(stack):
        restore = hint("restore", file="<file>", volumes=stack)
    return f"`{restore}` restores a backup"
