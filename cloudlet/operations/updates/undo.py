"""`update --undo`: gives a stack the images and the data from before its last update."""

from dataclasses import replace

from cloudlet.operations import recorded
from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.prompts import confirm
from components.base.errors import CloudletError
from components.images.versions.lock_file import StackLock
from components.images.versions.update_record import Stage, Update
from components.project.hints import hint
from components.project.own_program import is_in_code
from components.storage.downgrades import downgrade_inputs
from components.storage.downgrades.image_history import is_same_image
from components.storage.downgrades.version_model import Downgrade
from components.storage.unfinished.decision import awaits_rollout
from components.storage.updates import coverage, data, steps
from components.storage.updates.steps import Rollback
from components.storage.updates.swarm_lab import SwarmLab, describe

from . import earlier_builds, installed, journals, previous, rollback, versions
from .running_lab import RunningLab, RunningStack


def undo(app: RunningLab, *, yes: bool, service: str = "", keeps_data: bool = False) -> None:
    """Rolls back the unfinished or last update of the stack, or that of one ``service``, after
    confirmation. With ``keeps_data``, only the images go back.

    Raises:
        OperationError, PhoneError: the old version does not run.
    """
    only = _swarm_name(app, service)
    last, lab = journals.unfinished(app, is_undo=True)
    if last and (only or keeps_data):
        raise OperationError(f"the update of {app.stack} has not ended; `{hint('up')}` ends it")
    if last is None:
        last, keeps_data = _choose(app, only, keeps_data=keeps_data)
    _check_old_version(app.stack, last)
    last = replace(rollback.with_present_names(app, last), is_undo=True)
    if keeps_data:
        _return_images(app, last, yes=yes)
        return
    if last.stage is Stage.DONE and _is_rolled_back(app, last):
        app.echo(f"the last update of {app.stack} has been rolled back already")
        last = replace(last, volumes=())
    elif _needs_consent(last, lab):
        rollback.check_volumes(app, last)
        _check_backups(app, last)
        rollback.check_users(app, last)
        if last.stage is Stage.DONE:
            last = from_what_runs(app, last)
        lines = [rollback.question(app, last, rollback.uncopied_data(app, last))]
        if last.stage is Stage.DONE and last.volumes:
            keep = hint("update", app=app.stack, undo=True, service=service, keep_data=True)
            lines.append(f"To go back with today's data instead, run `{keep}`.")
        confirm("\n".join(lines), yes=yes)
    app.echo(go_back(app, last, lab))


def _needs_consent(update: Update, lab: SwarmLab | None) -> bool:
    """A rollback that was killed before it had stopped the services may not go on unasked."""
    return update.stage in (Stage.TRYING, Stage.DONE) or bool(lab and journals.keeps_data(lab))


def _swarm_name(app: RunningLab, service: str) -> str:
    key = service if service in app.spec.services else service.removeprefix(f"{app.stack}_")
    if service and key not in app.spec.services:
        known = ", ".join(app.spec.services)
        raise OperationError(f"{app.stack} has no service {service!r}; it has {known}")
    return f"{app.stack}_{key}" if service else ""


def _choose(app: RunningLab, only: str, *, keeps_data: bool) -> tuple[Update, bool]:
    """Returns the update to undo, and whether its data stays. Raises OperationError."""
    last = installed.last_update_of(app, only)
    with app.manager() as manager:
        change = previous.last_change(manager.get("/services"), app.stack, only, app.own_lock())
    if change and (last is None or _is_later(change, last)):
        services = app.spec.services.items()
        sidecars = {f"{app.stack}_{key}" for key, one in services if coverage.is_sidecar(one)}
        is_harmless = not downgrade_inputs.has_data(app.spec) or sidecars.issuperset(change.new)
        if keeps_data or is_harmless:
            return change, True
    if last:
        return last, keeps_data
    if change:
        keep = hint("update", app=app.stack, undo=True, service=only, keep_data=True)
        raise OperationError(
            f"{app.stack} has no backup from before its last update; nothing was done. `{keep}` "
            f"starts the old version on today's data. {_restore_advice(app.stack)}"
        )
    edit = f"To go back, take the edit of its files back, and run `{hint('up')}`"
    data_advice = f". {_restore_advice(app.stack)}" if downgrade_inputs.has_data(app.spec) else ""
    raise OperationError(f"{only or app.stack} has no update to undo. {edit}{data_advice}")


def _is_later(change: Update, update: Update) -> bool:
    """Returns whether a change of images has followed the update, and is not a part of it."""
    is_part = any(
        new.digest == change.new[n].digest for n, new in update.new.items() if n in change.new
    )
    return change.began > update.began and not is_part


def _return_images(app: RunningLab, update: Update, *, yes: bool) -> None:
    """Deploys the update's old images on the present data, which `up` backs up first. The update
    can then still be undone with its data."""
    old = {name: update.old[name] for name in update.changed or update.old if name in update.old}
    back = from_what_runs(app, replace(update, old=old, volumes=()))
    confirm(rollback.question(app, back, rollback.uncopied_data(app, back)), yes=yes)
    before = app.own_lock()
    lock.name_in_lab(app.lab.stack, app.lab.configured, app.echo)
    pinned = _with_old_versions(app, before, steps.undoing(back, app.now()))
    last = replace(update, is_undo=False) if update.volumes else pinned.last_update
    app.save(replace(pinned, last_update=last))
    app.allow_start()
    app.up(undoes=True)
    images = {name: service.image for name, service in app.services().items()}
    if not all(is_same_image(images.get(name, ""), one.reference()) for name, one in old.items()):
        app.save(before)
        undo_all = hint("update", app=app.stack, undo=True)
        advice = f". `{undo_all}` gives it its old data" if update.volumes else ""
        raise OperationError(
            f"the old version of {app.stack} does not run, for the reason above{advice}"
        )
    app.echo(f"{describe(app.stack, Rollback(update=back))}. Commit {app.lock_name}")


def _with_old_versions(app: RunningLab, stack_lock: StackLock, undoing: Update) -> StackLock:
    return earlier_builds.pinned(app, stack_lock.rolled_back(app.spec, undoing), undoing)


def undo_in_program(app: RunningStack, *, yes: bool, service: str = "") -> None:
    """Works like :func:`undo` for a Stack of the user's program, which has no lock file."""
    if lab := journals.pending(app):
        last = replace(lab.journal.update, is_undo=True)
    else:
        running = app.services()
        images = {name: one.image for name, one in running.items()}
        volumes = {volume for one in running.values() for volume in one.volumes}
        only = service if service in ("", *images) else f"{app.stack}_{service}"
        if (last := installed.on_phones(app, images, volumes, only=only)) is None:
            raise OperationError(f"{only or app.stack} has no update to undo")
        _check_old_version(app.stack, last)
        last = from_what_runs(app, replace(last, is_undo=True))
    if _needs_consent(last, lab):
        _check_backups(app, last)
        rollback.check_users(app, last)
        confirm(rollback.question(app, last, ()), yes=yes)
    ended = _roll_back(lab or journals.for_undo(app, last), last)
    if ended.fault or not ended.is_done:
        raise OperationError(describe(app.stack, ended))
    for name in (name for name, one in app.services().items() if one.is_stopped):
        app.echo(awaits_rollout(name))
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
        app.save(_with_old_versions(app, before, undoing))
        ended = _roll_back(lab, undoing)
        if not ended.is_done:
            app.save(before)
            raise OperationError(describe(app.stack, ended))
        if not update.old:
            # `up` would install the new version again.
            return f"{describe(app.stack, ended)}. Write its old tags, and run `{hint('up')}`"
    else:
        app.save(_with_old_versions(app, before, undoing))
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
    return (
        f"`{hint('restore', list=True)}` lists the scheduled backups, and `{restore}` restores a "
        "backup file"
    )
