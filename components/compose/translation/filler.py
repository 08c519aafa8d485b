"""Adds the small service that copies a folder's files into its volume.

Swarm's configs cannot be a folder: they are read-only, cannot be empty, and leave the image's own
files visible beside them. The service keeps running, so that Swarm starts it again wherever the
volume is made anew.
"""

from __future__ import annotations

import gzip
import hashlib
import re
from collections.abc import Sequence
from functools import cache
from importlib import resources

from components.compose.names import LEAVES_VOLUME_LABEL, ON
from components.compose.node import Node
from components.compose.yaml_text import Value

from .draft import Draft
from .nodes import Keys, entries, items, made, mapping, put, text

_IMAGE = "busybox:1"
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
        "deploy": {"mode": "global" if any(map(_has_no_home, users)) else "replicated"},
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
        put(user, ("labels", f"cloudlet-files.{volume}"), made(place, mark.hex()[:8]))


def _has_no_home(user: Keys) -> bool:
    """Whether tasks run on several phones, each of which then needs the files.

    ``services/storage.py`` decides the same later, from the loaded service.
    """
    deploy = entries(user, "deploy")
    leaves = text(entries(deploy, "labels"), LEAVES_VOLUME_LABEL) or "no"
    spreads = entries(deploy, "placement").keys() & {"max_replicas_per_node", "preferences"}
    on_host = any(text(port.entries(), "mode") == "host" for port in items(user, "ports"))
    return (
        text(deploy, "mode").startswith("global")
        or leaves.lower() in ON
        or (text(deploy, "replicas") not in ("", "0", "1") and (bool(spreads) or on_host))
    )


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
