"""Finds a stack's last change of images in the swarm, for an undo where no backup records it."""

from collections.abc import Iterable
from datetime import datetime

from components.images.versions.image_lock import Locked
from components.images.versions.update_record import Stage, Update, Versions
from components.remote.swarm_objects import ServiceObject
from components.services.readiness.convergence import update_state
from components.services.specs.docker_spec import stack_of
from components.storage.downgrades import downgrade_inputs
from components.storage.downgrades.image_history import is_same_image
from components.storage.updates.services import image_of

# The rollouts of one `up` usually begin within this time.
_ONE_RUN_SECONDS = 300


def last_change(
    services: Iterable[ServiceObject], stack: str, only: str, failed: Versions
) -> Update | None:
    """Returns the change as an update without volumes. Swarm remembers one earlier spec of each
    service, so a later edit hides it. ``only`` may name a service. Does no I/O."""
    changes = [
        (_changed_at(service), name, Locked.of(old), Locked.of(image_of(service["Spec"])))
        for service in services
        if stack_of(service["Spec"]) == stack and only in ("", name := service["Spec"]["Name"])
        if not downgrade_inputs.is_filler(service["Spec"]) and (old := _earlier_image(service))
    ]
    last = max((moment for moment, *_ in changes), default=0)
    recent = [change[1:] for change in changes if change[0] >= last - _ONE_RUN_SECONDS]
    # Such a change was itself an undo.
    if not recent or any(old.digest == failed[n].digest for n, old, _ in recent if n in failed):
        return None
    return Update(
        stage=Stage.DONE,
        began=last,
        old={name: old for name, old, _ in recent},
        new={name: new for name, _, new in recent},
    )


def _earlier_image(service: ServiceObject) -> str:
    """Returns "" after a rollback by Swarm, whose earlier spec is the one that has failed."""
    if "PreviousSpec" not in service or update_state(service).startswith("rollback"):
        return ""
    old = image_of(service["PreviousSpec"])
    return old if "@" in old and not is_same_image(old, image_of(service["Spec"])) else ""


def _changed_at(service: ServiceObject) -> int:
    return int(datetime.fromisoformat(service["UpdatedAt"]).timestamp())
