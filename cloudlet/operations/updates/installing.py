"""Installs the versions that `update` has chosen: pins them, runs `up`, and watches the stack.

`up` makes the pre-update backup, and rolls back a version that does not start.
"""

from collections.abc import Mapping
from dataclasses import replace
from functools import partial

from cloudlet.operations.configuration import lock
from cloudlet.operations.errors import OperationError
from cloudlet.operations.lifecycle import obstacles
from cloudlet.terminal.progress import ProgressCounter, bar
from components.images.versions.lock_file import StackLock
from components.images.versions.update_record import Update
from components.names import proxy
from components.project.hints import hint
from components.services.readiness.verdict import JOB_TIMEOUT_SECONDS
from components.storage.downgrades.image_history import contrast, is_same_image
from components.storage.updates import data, journal, plan, steps, watching
from components.storage.updates.health import Rules
from components.storage.updates.swarm_lab import not_rolled_back

from . import installed, pages, undo
from .running_lab import RunningLab
from .services import RunningService


def install(app: RunningLab, update: Update, began: int, *, keeps_data: bool = False) -> None:
    """Gives the stack the update's new images. ``began`` names any backup that `up` must make. With
    ``keeps_data``, a failure is not rolled back.

    Raises:
        OperationError, PhoneError: the new version does not run.
    """
    before, running = app.own_lock(), app.services()
    update = steps.installed(update)
    lock.name_in_lab(app.lab.stack, app.lab.configured, app.echo)
    app.save(replace(before.at_stage(app.spec, update), last_update=update))
    app.allow_start()
    try:
        if not app.up(began=began, long_starts=update.health_checked):
            if keeps_data:
                raise OperationError(f"The update of {app.stack} has failed, for the reason above")
            raise _after_failed_up(app, update, before, running)
        if (fault := _mismatch(app, update)) and not _touched(app, update, running):
            app.echo(fault)
            raise _after_failed_up(app, update, before, running)
        fault = fault or _watch(app, update)
    except KeyboardInterrupt:
        app.echo(
            f"`{hint('up')}` ends the update of {app.stack}, and "
            f"`{hint('update', app=app.stack, undo=True)}` rolls it back"
        )
        raise
    # After an interruption, the backups may be those of a different run.
    made = installed.last_update_of(app) or update
    if fault and keeps_data:
        raise OperationError(f"{fault}\n{not_rolled_back(app.stack)}")
    if fault:
        app.echo(f"{fault}\nRolling back the update")
        app.save(replace(app.own_lock(), last_update=before.last_update))
        failed = replace(made, may_have_served=True, is_unattended=app.is_unattended)
        raise _failure(app, update, before, undo.go_back(app, failed))
    app.save(app.own_lock().with_result(update))
    if update.health_checked:
        app.echo("giving the health checks their own start period again")
        if not app.up():
            app.echo(f"warning: that has failed; `{hint('up')}` tries it again")
    places = data.locate(app.lab.hosts, app.manager, made.volumes)
    for volume, phone in (steps.sources(made, places) or {}).items():
        app.echo(data.kept_as(app.lab.host(phone), steps.copy_name(volume, made.began)))
    runs = ", ".join(sorted({update.new[name].shown for name in update.changed}))
    back = hint("update", app=app.stack, undo=True)
    app.echo(f"{app.stack} runs {runs}. `{back}` rolls it back. Commit {app.lock_name}")


def how_to_hold(stack: str, images: Mapping[str, str]) -> str:
    """Returns the advice on how to leave services out of updates. ``images`` has the image of each.
    Those with the same image are held together, as a server and its migration must be."""
    keys: dict[str, list[str]] = {}
    for name in sorted(images):
        keys.setdefault(images[name], []).append(name.removeprefix(f"{stack}_"))
    which = " or ".join(" and ".join(group) for group in keys.values())
    holds = " or ".join(f"hold: [{', '.join(group)}]" for group in keys.values())
    return (
        f"To update {stack} without {which}, write {holds} under stacks.{stack} in the lab's file."
    )


def _after_failed_up(
    app: RunningLab, update: Update, before: StackLock, running: Mapping[str, RunningService]
) -> OperationError:
    """Makes the lock file say what the stack runs now, and returns the error to raise."""
    with app.manager() as manager:
        if app.stack in journal.read_all(manager):
            return OperationError(
                f"The update of {app.stack} has not ended; `{hint('up')}` ends it"
            )
    touched = _touched(app, update, running)
    was_tried = any(service.is_rolled_back or not update.volumes for service in touched)
    if not was_tried:
        app.save(before)
        return OperationError(f"{app.stack} keeps its version, for the reason above")
    # `up` has put the data back, so only the lock file and Pulumi's state lack the old versions.
    app.save(replace(app.own_lock(), last_update=before.last_update))
    failed = replace(update, volumes=(), is_unattended=app.is_unattended)
    return _failure(app, update, before, undo.go_back(app, failed))


def _touched(
    app: RunningLab, update: Update, running: Mapping[str, RunningService]
) -> list[RunningService]:
    """Returns the update's services that have been changed since they were ``running``."""
    return [
        service
        for name, service in app.services().items()
        if name in update.changed
        and (name not in running or running[name].revision != service.revision)
    ]


def _failure(app: RunningLab, update: Update, before: StackLock, outcome: str) -> OperationError:
    if obstacle := obstacles.after_failure(app.lab):
        # The version may be sound, so unattended runs try it again.
        app.save(replace(app.own_lock(), failed=before.failed, is_held_back=before.is_held_back))
        return OperationError(f"The update has failed. {outcome}\nThe cause may be: {obstacle}")
    images = {name: update.new[name].name() for name in update.changed}
    advice = [] if app.stack in proxy.STACKS else [how_to_hold(app.stack, images)]
    return OperationError("\n".join([f"The update has failed. {outcome}", *advice]))


def _mismatch(app: RunningLab, update: Update) -> str:
    running = app.services()
    wanted = {name: update.new[name].reference() for name in update.changed if name in running}
    return "\n".join(
        f"{name} runs {' instead of '.join(contrast(running[name].image, image))}"
        for name, image in wanted.items()
        if not is_same_image(running[name].image, image)
    )


def _watch(app: RunningLab, update: Update) -> str:
    """Returns why the new version is unhealthy; empty if it has stayed healthy."""
    names = sorted(plan.needs_of(app.spec).keys() & app.services().keys())
    serving = {*update.serving} & {*plan.servers_of(app.spec)}
    rules = Rules(healthy_seconds=app.seconds, timeout_seconds=JOB_TIMEOUT_SECONDS, serving=serving)
    watched = " and ".join(["its tasks", *update.pages])
    app.echo(f"watching {app.stack} for {app.seconds:.0f} s: {watched}")
    back = f"Ctrl-C and `{hint('update', app=app.stack, undo=True)}` roll it back"
    with bar(ProgressCounter(what=f"{app.stack}: watching its tasks")):
        return watching.watch(
            app.manager,
            names,
            rules,
            lambda awaited: app.echo(f"waiting: {awaited}; {back}"),
            partial(pages.probe, app.lab, update.pages),
        )
