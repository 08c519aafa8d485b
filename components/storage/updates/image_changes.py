"""Records in a service's label which run has changed its image, and from what. Does no I/O.

An undo needs this where no backup records the change. The label is a part of the spec, so a
rollback brings back that of the old image. Swarm's own earlier spec is gone after any edit.
"""

from dataclasses import dataclass

from components.compose.identifiers import IMAGE_CHANGE_LABEL
from components.remote.swarm_objects import ServiceSpec
from components.services.specs.docker_spec import image_of
from components.storage.downgrades.image_history import is_same_image


@dataclass(frozen=True, kw_only=True)
class ImageChange:
    """``run`` is the Unix time of the run that has made the change. No other run has that time."""

    run: int
    old: str
    new: str


def of(spec: ServiceSpec) -> ImageChange | None:
    """Returns the change that has given the service its image; None if no rollout has made it."""
    match (spec.get("Labels") or {}).get(IMAGE_CHANGE_LABEL, "").split():
        case [run, old, new] if run.isdecimal() and is_same_image(new, image_of(spec)):
            return ImageChange(run=int(run), old=old, new=new)
        case _:
            return None


def recorded(spec: ServiceSpec, running: ServiceSpec, run: int) -> ServiceSpec:
    """Returns ``spec`` with the record that it needs in order to replace ``running``."""
    old, new = image_of(running), image_of(spec)
    change = of(running) if is_same_image(old, new) else ImageChange(run=run, old=old, new=new)
    # Without a digest, the old image cannot be started again.
    if change is None or "@" not in change.old:
        return spec
    label = f"{change.run} {change.old} {change.new}"
    return {**spec, "Labels": {**spec.get("Labels", {}), IMAGE_CHANGE_LABEL: label}}
