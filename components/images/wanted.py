"""Decides which images this computer sends to which phones. Does no I/O."""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace

from components.compose import Service
from components.compose.image_references import registry_of
from components.placement.constraints import Node, candidates

from .versions import image_lock
from .versions.image_lock import Lock


@dataclass(frozen=True, kw_only=True)
class ImageTransfer:
    """An image that this computer sends to ``phones``. If that list is empty, each phone pulls the
    image itself. ``tasks`` is the number of tasks that will run it. ``login`` is a registry auth
    header, or empty."""

    image: str
    phones: Sequence[str]
    tasks: int
    login: str = ""


def plan_transfers(
    services: Iterable[Service], nodes: Sequence[Node], lock: Lock
) -> list[ImageTransfer]:
    """Returns one transfer for each image that the services pull, in the services' order.

    Swarm decides later which of the eligible phones run a service. So this computer sends the image
    to all of them, provided that the service has tasks for at least half of them.
    """
    transfers: dict[str, ImageTransfer] = {}
    for service in services:
        if service.build is not None or registry_of(service.image).startswith("localhost"):
            continue
        phones = [node.name for node in candidates(service.placement, nodes) or ()]
        tasks = {"global": len(phones), "replicated": service.replicas}.get(service.mode, 0)
        if min(tasks, len(phones)) < 2 or 2 * tasks < len(phones):
            phones, tasks = [], 0
        image = image_lock.reference(lock, service.image)
        before = transfers.get(image, ImageTransfer(image=image, phones=(), tasks=0))
        transfers[image] = replace(
            before,
            phones=tuple(dict.fromkeys((*before.phones, *phones))),
            tasks=before.tasks + tasks,
        )
    return list(transfers.values())
