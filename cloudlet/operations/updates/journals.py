"""Gives a command the journal of a stack's unfinished update, or makes one for an undo."""

from copy import deepcopy
from dataclasses import replace

from components.images.versions.update_record import Stage, Update
from components.services import held_spec, holds, jobs
from components.services.sending import wants_tasks
from components.services.specs.docker_spec import image_of
from components.storage.updates import interrupted, journal, plan, services, steps
from components.storage.updates.journal import Journal, OldService
from components.storage.updates.swarm_lab import SwarmLab
from components.storage.volumes import in_swarm

from . import installed, renames
from .running_lab import RunningLab, RunningStack


def pending(app: RunningStack) -> SwarmLab | None:
    """Takes over the stack's unfinished update, if it has one."""
    with app.manager() as manager:
        written = journal.take_over(manager, app.stack)
    return SwarmLab(site=app.site, journal=written) if written else None


def unfinished(app: RunningLab, *, is_undo: bool = False) -> tuple[Update | None, SwarmLab | None]:
    """Returns the stack's unfinished update as its lock file can have it, and takes over its
    journal. Only an older release's update without data lacks one."""
    in_lock = move_out_of_lock(app)
    if (lab := pending(app)) is None:
        return in_lock, None
    update = replace(lab.journal.update, is_undo=True) if is_undo else lab.journal.update
    return installed.pinnable(app, update), lab


def keeps_data(lab: SwarmLab) -> bool:
    """Returns whether only the user may roll this unfinished update back."""
    with lab.site.manager() as manager:
        return interrupted.keeps_data(manager, lab.journal)


def for_undo(app: RunningStack, update: Update) -> SwarmLab:
    """Returns what rolls the stack back to the update's old images and data. The services keep
    their other settings. Nothing is stored or changed yet."""
    with app.manager() as manager:
        present = services.observe(manager, app.stack, update.volumes)
    images = {name: service.image for name, service in app.services().items()}
    # A predecessor that is not deleted yet would keep its old version from its successor.
    replaced = {name for name, one in present.items() if held_spec.record_of(one.spec)}
    in_use = {name: image for name, image in images.items() if name not in replaced}
    old = {**renames.followed(update, in_use).old, **renames.followed(update, images).old}
    for name, version in old.items():
        if name in present:
            present[name] = _with_image(present[name], version.reference())
    needs = plan.needs_of(app.spec) if isinstance(app, RunningLab) else dict.fromkeys(images, ())
    written = Journal(stack=app.stack, update=update, services=present, needs=needs)
    return SwarmLab(site=app.site, journal=written)


def _with_image(service: OldService, image: str) -> OldService:
    if image_of(service.spec) == image:
        return service
    spec = deepcopy(service.spec)
    spec["TaskTemplate"]["ContainerSpec"]["Image"] = image
    # The old version must run even if the new one does not.
    is_server = wants_tasks(spec) and not (service.has_ended or jobs.schedule_of(spec))
    return replace(service, spec=spec, is_serving=is_server, listened=None)


def move_out_of_lock(app: RunningLab) -> Update | None:
    """Turns the update that a release up to 0.10.0 left unfinished in the lock file into a journal,
    and returns it. The lock file then has the versions with which that update is to end."""
    stack_lock = app.own_lock()
    if (update := stack_lock.update) is None:
        return None
    if update.volumes:
        lab = pending(app) or _before_stop(for_undo(app, update))
        lab.record(update)
        if update.stage in (Stage.COPYING, Stage.RESTORING):
            lab.stop()
        # That release has stopped the services of other stacks as for a move.
        with app.manager() as manager:
            in_swarm.resume(manager, update.volumes)
    if update.stage in (Stage.COPYING, Stage.TRYING):
        ended = steps.installed(update)
        stack_lock = replace(stack_lock.at_stage(app.spec, ended), last_update=ended)
    else:
        stack_lock = stack_lock.rolled_back(app.spec, update)
    app.save(replace(stack_lock, update=None))
    return update


def _before_stop(lab: SwarmLab) -> SwarmLab:
    """Takes the update's own hold from the old specs. A rollback would leave them stopped."""
    olds: dict[str, OldService] = {}
    for name, old in lab.journal.services.items():
        holds.end(old.spec, holds.Hold.UPDATE)
        olds[name] = replace(old, is_serving=old.is_serving or name in lab.journal.update.serving)
    return replace(lab, journal=replace(lab.journal, services=olds))
