"""Decides what becomes of an update that no run attends any more. Does no I/O of its own.

Nobody has seen what its services did meanwhile, and Swarm remembers only their last few tasks. So
the old data returns unasked only if no service that users reach has been started since the backup.
"""

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import ClassVar

from components.images.versions.update_record import Stage, Update
from components.remote.swarm_objects import ServiceSpec
from components.services import holds
from components.services.holds import Hold
from components.services.specs.docker_spec import image_of, stack_of
from components.storage.downgrades.image_history import is_same_image
from components.storage.downgrades.version_model import PlannedService
from components.storage.updates import folders, services, steps
from components.storage.updates.journal import Journal
from components.storage.updates.steps import Lab, Rollback

from .snapshot import Snapshot


@dataclass(frozen=True)
class Continue:
    """This run's rollouts go on with the trial. If it ``keeps_data``, a failure is no rollback."""

    words: ClassVar = "continuing its interrupted update"
    update: Update
    keeps_data: bool

    def run(self, lab: Lab) -> None:
        # The flag keeps the data of a later rollback from being deleted.
        lab.record(replace(self.update, stage=Stage.TRYING, undone=0, may_have_served=True))


@dataclass(frozen=True)
class Keep:
    """The data stays as it is, and so does its backup."""

    words: ClassVar = "its interrupted update may have served users, so its data stays"
    update: Update

    def run(self, lab: Lab) -> None:
        steps.keep_data(lab)


@dataclass(frozen=True)
class Cancel:
    """No new image has met the data, so the old version starts on it as it is."""

    words: ClassVar = "cancelling its interrupted update, which has started no new image"
    update: Update

    def run(self, lab: Lab) -> Rollback:
        return steps.cancel(self.update, lab)


@dataclass(frozen=True)
class RollBack:
    """The old version returns with the old data."""

    words: ClassVar = "rolling back its interrupted update"
    update: Update

    def run(self, lab: Lab) -> Rollback:
        return steps.roll_back(self.update, lab)


Action = Continue | Keep | Cancel | RollBack


def action_for(journal: Journal, swarm: Snapshot, planned: Sequence[PlannedService]) -> Action:
    """``planned`` has the stack's services that this run is about to start. Without any, the action
    ends the update."""
    update = journal.update
    if update.stage in (Stage.COPYING, Stage.RESTARTING) or update.is_undo:
        return RollBack(update)
    started = _started(journal, swarm)
    if is_restoring := update.stage is Stage.RESTORING:
        # A rollback stops all other services before it changes data.
        started -= {*swarm.completed}
    has_users = any(_may_have_users(name, journal, swarm) for name in started)
    # A service that was removed may have done anything before.
    is_unknown = not swarm.specs.keys() >= {*(journal.services or update.changed)}
    if is_restoring and not has_users:
        return RollBack(replace(update, may_have_served=update.may_have_served or is_unknown))
    has_met_data = is_unknown or is_restoring or _has_sent_image(journal, swarm, started)
    if has_users and not has_met_data:
        # Continuing would leave their writes without a backup.
        return Cancel(update)
    if _is_planned(update, planned):
        return Continue(update, keeps_data=has_users or is_unknown)
    if has_users or is_unknown:
        return Keep(update)
    return RollBack(update) if has_met_data else Cancel(update)


def _started(journal: Journal, swarm: Snapshot) -> set[str]:
    """Returns the update's services that may have had a task since it has stopped them."""

    def may_have_run(name: str, spec: ServiceSpec) -> bool:
        old = journal.services.get(name)
        if Hold.UPDATE in holds.of(spec):
            # `docker service rollback` brings the label back.
            return name in swarm.reverted
        # A completed service gets no hold.
        if old and old.has_ended:
            return not is_same_image(image_of(spec), image_of(old.spec))
        return not services.is_idle(spec)

    return {
        name
        for name, spec in swarm.specs.items()
        if services.is_member(spec, journal.stack, journal.update.volumes)
        if may_have_run(name, spec)
    }


def _has_sent_image(journal: Journal, swarm: Snapshot, started: set[str]) -> bool:
    """Returns whether a changed service has started. A rollback may have stopped it again since."""

    def has_other_image(name: str) -> bool:
        if (old := journal.services.get(name)) is None or name not in swarm.specs:
            return False
        return not is_same_image(image_of(swarm.specs[name]), image_of(old.spec))

    return any(name in started or has_other_image(name) for name in journal.update.changed)


def _may_have_users(name: str, journal: Journal, swarm: Snapshot) -> bool:
    """Returns false for an internal service, unless one of a different stack is in its network."""
    own = _networks(swarm.specs[name])
    others = (spec for spec in swarm.specs.values() if stack_of(spec) != journal.stack)
    return name not in journal.internal or any(own & _networks(spec) for spec in others)


def _networks(spec: ServiceSpec) -> set[str]:
    return {attachment["Target"] for attachment in spec["TaskTemplate"].get("Networks") or ()}


def _is_planned(update: Update, planned: Sequence[PlannedService]) -> bool:
    """Returns whether the files still ask for the update's images, on its volumes."""
    images = {service.service: service.image for service in planned}
    mounted = {volume for service in planned for volume in service.mounts}
    volumes = [name for name in update.volumes if not folders.is_folder(name)]
    has_images = all(images.get(name) == new.reference() for name, new in update.new.items())
    return bool(planned) and has_images and mounted.issuperset(volumes)
