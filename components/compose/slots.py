"""Names the volumes of a service's replicas, one for each of Swarm's slots. Does no I/O.

Slot 1 has the name that a single replica has, so a service keeps its data when it is scaled. The
model has a mount for each slot, all with one target. Docker's spec has one mount with a template.
"""

import re
from collections.abc import Iterable, Iterator
from dataclasses import replace

from .model import Mount

_SUFFIX = re.compile(r"\.slot-([0-9]+)\Z")
_TEMPLATE = '{{if ne .Task.Slot "1"}}.slot-{{.Task.Slot}}{{end}}'


def name_for(first: str, slot: int) -> str:
    """Returns the name of a slot's volume, if that of slot 1 is ``first``."""
    return first if slot == 1 else f"{first}.slot-{slot}"


def split(name: str) -> tuple[str, int]:
    """Reverses :func:`name_for`."""
    found = _SUFFIX.search(name)
    return (name[: found.start()], int(found[1])) if found else (name, 1)


def first_of(source: str) -> str:
    """Returns the volume of slot 1 if a mount's source is the template for all; else empty."""
    return source.removesuffix(_TEMPLATE) if source.endswith(_TEMPLATE) else ""


def folded(mounts: Iterable[Mount]) -> Iterator[Mount]:
    """Yields the mounts as Swarm needs them, with one template for the volumes of all slots."""
    mounts = [*mounts]
    firsts = {(mount.source, mount.target) for mount in mounts}
    further = [
        mount
        for mount in mounts
        if split(mount.source)[1] > 1 and (split(mount.source)[0], mount.target) in firsts
    ]
    several = {mount.target for mount in further}
    for mount in (mount for mount in mounts if mount not in further):
        yield replace(mount, source=mount.source + _TEMPLATE) if mount.target in several else mount
