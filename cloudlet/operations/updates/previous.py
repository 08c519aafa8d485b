"""Finds a stack's last change of images in the swarm, for an undo where no backup records it."""

from collections.abc import Iterable

from components.images.versions.image_lock import Locked
from components.images.versions.lock_file import StackLock
from components.images.versions.update_record import Stage, Update
from components.remote.swarm_objects import ServiceObject
from components.services.specs.docker_spec import stack_of
from components.storage.downgrades import downgrade_inputs
from components.storage.updates import image_changes


def last_change(
    services: Iterable[ServiceObject], stack: str, only: str, lock: StackLock
) -> Update | None:
    """Returns what the last run with a new image has changed, as an update without volumes.
    ``only`` may name a service. Does no I/O."""
    changes = {
        spec["Name"]: change
        for spec in (service["Spec"] for service in services)
        if stack_of(spec) == stack and only in ("", spec["Name"])
        if not downgrade_inputs.is_filler(spec) and (change := image_changes.of(spec))
    }
    run = max((change.run for change in changes.values()), default=0)
    old = {name: Locked.of(change.old) for name, change in changes.items() if change.run == run}
    is_undo = any(old[name].digest == lock.failed[name].digest for name in old.keys() & lock.failed)
    # A repeated command must not go on to the change before the undone one.
    if not old or is_undo or (lock.undone > run and not only):
        return None
    new = {name: Locked.of(changes[name].new) for name in old}
    return Update(stage=Stage.DONE, began=run, old=old, new=new)
