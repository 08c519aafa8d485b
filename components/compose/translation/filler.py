"""Adds the small service that copies a folder's files into its volume.

Swarm's configs cannot be a folder: they are read-only, cannot be empty, and leave the image's own
files visible beside them. The service keeps running, so that Swarm starts it again wherever the
volume is made anew.
"""

from __future__ import annotations

import gzip
import hashlib
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from functools import cache
from importlib import resources

from components.compose.model import Service
from components.compose.node import Node
from components.compose.storage import with_home
from components.compose.yaml_text import Value

from .draft import Draft
from .nodes import Keys, entries, made, mapping, put, text

_IMAGE = "busybox:1"
_USER_LABEL = "cloudlet-files."
_RUN = 'trap exit TERM; sh -c "$0" fill "$@" || exit; : >/filled; sleep 3650d & wait'
# The first user of a Linux computer, who owns the files there.
_USUAL_OWNER = "1000:1000"


def add_config(draft: Draft, key: str, data: bytes, place: Node) -> None:
    """Adds a config with this content."""
    # No real file has such a path.
    path = f"\0{key}"
    draft.files[path] = data
    draft.add("configs", key, mapping(place, file=path))


def add_filler(
    draft: Draft, volume: str, archive: bytes, users: Sequence[Keys], place: Node
) -> None:
    """The ``users`` of the volume wait for its files, and an edit of the files rolls them."""
    add_config(draft, volume, archive, place)
    filler: Value = {
        "image": _IMAGE,
        "command": ["sh", "-c", _RUN, _script(), "/files.tar.gz", "/volume", _owner(users)],
        "configs": [{"source": volume, "target": "/files.tar.gz"}],
        "volumes": [{"type": "volume", "source": volume, "target": "/volume"}],
        "healthcheck": {
            "test": ["CMD", "test", "-e", "/filled"],
            "start_period": "10m",
            "start_interval": "1s",
        },
    }
    draft.add("services", volume, made(place, filler))
    # A slow hash, because a file may contain a password.
    mark = hashlib.pbkdf2_hmac("sha256", gzip.decompress(archive), volume.encode(), 10_000)
    for user in users:
        put(user, ("depends_on", volume), made(place, None))
        put(user, ("labels", _USER_LABEL + volume), made(place, mark.hex()[:8]))


def spread_fillers(services: Mapping[str, Service]) -> dict[str, Service]:
    """A filler runs on every phone if a user of its volume has no home, and so may run anywhere."""
    homeless = [each for each in services.values() if not with_home(each)]
    labels = {label for each in homeless for label in each.container_labels}
    return {
        key: replace(each, mode="global") if _USER_LABEL + key in labels else each
        for key, each in services.items()
    }


def _owner(users: Sequence[Keys]) -> str:
    for user in users:
        variables = entries(user, "environment")
        for owner in (text(user, "user"), f"{text(variables, 'PUID')}:{text(variables, 'PGID')}"):
            if re.fullmatch(r"[1-9][0-9]*(:[0-9]+)?", owner):
                return owner
    return _USUAL_OWNER


@cache
def _script() -> str:
    return (resources.files("components") / "scripts" / "fill_volume.sh").read_text("utf-8")
