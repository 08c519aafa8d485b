"""Takes over an update that no run attends any more, and does what is decided for it."""

from collections.abc import Sequence
from dataclasses import replace

from components.base.errors import CloudletError
from components.images.versions.update_record import Stage, Update
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.storage.downgrades.version_model import PlannedService
from components.storage.unfinished.decision import decide
from components.storage.unfinished.snapshot import Snapshot
from components.storage.unfinished.updates import Action, Keep, RollBack

from . import journal, services, steps
from .journal import Journal
from .steps import UpdateError
from .swarm_lab import Site, SwarmLab, describe


def _action_for(
    manager: Engine, written: Journal, planned: Sequence[PlannedService] = ()
) -> Action:
    """Returns the action for a journal, with the swarm as it is now."""
    snapshot = Snapshot.of(manager.get("/services"), {written.stack: written})
    members = services.members(manager, written.stack, written.update.volumes)
    completed = [name for name, service in members.items() if services.has_ended(manager, service)]
    actions = decide(replace(snapshot, completed=completed), {written.stack: planned})
    return next(action for action in actions if isinstance(action, Action))


def keeps_data(manager: Engine, written: Journal) -> bool:
    """Returns whether only the user may roll this unfinished update back."""
    return isinstance(_action_for(manager, written), Keep)


def settle(
    site: Site, stack: str, planned: Sequence[PlannedService] = (), *, is_watched: bool = False
) -> Action | None:
    """Returns what was done; ``None`` if the stack has no unfinished update. One that
    ``is_watched`` is this run's own trial, which has failed. Raises UpdateError."""
    try:
        with site.manager() as manager:
            if (written := journal.take_over(manager, stack)) is None:
                return None
            action = (
                RollBack(written.update) if is_watched else _action_for(manager, written, planned)
            )
        lab = SwarmLab(site=site, journal=written)
        lab.echo(action.words)
        if rollback := action.run(lab):
            site.echo(describe(stack, rollback))
    except CloudletError as error:
        raise UpdateError(
            f"the last update of {stack} has not ended, and cannot now: {error}"
        ) from None
    return action


def abandon(site: Site, stack: str) -> list[str]:
    """Ends the stack's update, because its data is about to be replaced, or the stack is removed.
    If that is impossible now, deletes the journal all the same, and returns the services that stay
    stopped. The image histories still keep an old version off new data. Raises PhoneError."""
    try:
        settle(site, stack)
    except UpdateError as error:
        with site.manager() as manager:
            written = journal.take_over(manager, stack)
        if written:
            site.echo(f"warning: {error}. It is given up{_half_restored(written.update)}")
            return SwarmLab(site=site, journal=written).leave_stopped()
    return []


def _half_restored(update: Update) -> str:
    if update.stage is not Stage.RESTORING:
        return ""
    copies = " ".join(steps.copy_name(name, update.began) for name in update.volumes)
    restore = hint("restore", volumes=copies)
    return f". Its volumes may not fit together until `{restore}` brings back the old data"
