"""Takes over an update that no run attends any more, and does what ``decision.py`` says."""

from collections.abc import Callable, Sequence

from components.base.errors import CloudletError
from components.images.versions.update_record import Stage, Update
from components.project.hints import hint
from components.remote.engine_api import Engine
from components.storage.downgrades.version_model import PlannedService

from . import journal, steps
from .decision import Action, RollBack, decide
from .journal import Journal
from .steps import UpdateError
from .swarm_lab import Site, SwarmLab, describe


def action_for(manager: Engine, written: Journal, planned: Sequence[PlannedService] = ()) -> Action:
    """Calls :func:`decide` with the swarm as it is now."""
    swarm = {service["Spec"]["Name"]: service for service in manager.get("/services")}
    return decide(written, swarm, planned)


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
                RollBack(written.update) if is_watched else action_for(manager, written, planned)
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


def end_each(site: Site, is_meant: Callable[[Journal], bool]) -> None:
    """Ends the updates whose services or data the caller is about to remove or replace. One that
    cannot end now is only named, because that may be its remedy. Raises PhoneError."""
    with site.manager() as manager:
        journals = journal.read_all(manager).values()
    for written in filter(is_meant, journals):
        try:
            settle(site, written.stack)
        except UpdateError as error:
            site.echo(f"warning: {error}{_half_restored(written.update)}")


def _half_restored(update: Update) -> str:
    if update.stage is not Stage.RESTORING:
        return ""
    copies = " ".join(steps.copy_name(name, update.began) for name in update.volumes)
    restore = hint("restore", volumes=copies)
    return f". Its volumes may not fit together until `{restore}` brings back the old data"
