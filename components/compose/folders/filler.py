"""Adds a "filler": a service that unpacks a bind-mounted folder into the volume that replaces it.

Swarm's configs cannot replace a folder: they are read-only, cannot be empty, and leave the image's
own files visible beside them. The filler keeps running, so that Swarm starts it again wherever the
volume is recreated.
"""

import re
import shlex
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace
from functools import cache
from importlib import resources

from components.base.slow_hash import slow_hash
from components.compose.model import Service, with_defaults
from components.compose.node import YamlNode
from components.compose.storage import volumes_to_pin
from components.compose.translation.draft import Draft
from components.compose.translation.nodes import Keys, entries, mapping, node_like, put, text
from components.compose.yaml_text import Value

from .data_folders import FILES_LABEL, KEEP_FILE

_IMAGE = "busybox:1"
# A filler has done its work, and only sleeps, when it has this file.
FILLED = "/filled"
_RUN = 'trap exit TERM; sh -c "$0" fill "$@" || exit; : >/filled; sleep 3650d & wait'
# A shell line that gives an empty volume its owner and mode, unless a service has already changed
# the owner. It writes no file, because a database wants an empty folder.
_OWN = (
    'cd /volume; [ -n "$(ls -A)" ] || [ "$(stat -c %u .)" != 0 ] || { chown "$1" .; chmod "$2" .; }'
)
_UNLESS_KEPT = f'[ ! -e "$2/{KEEP_FILE}" ] || exit 0\n'
_TO_ROOT = 'while IFS= read -r path; do [ ! -e "$2/$path" ] || chown -h 0:0 "$2/$path"; done\n'
# The last argument of a filler whose volume a service may write.
WRITTEN = "--volume-is-written"
NUMERIC_USER = re.compile(r"[1-9][0-9]*(:[0-9]+)?")
# The first user on a Linux desktop, who usually owns the mounted files.
_USUAL_OWNER = "1000:1000"


def add_config(draft: Draft, key: str, data: bytes, place: YamlNode) -> None:
    """Adds a generated Swarm config named ``key``, with the content ``data``, to the stack."""
    # No real file has such a path.
    path = f"\0{key}"
    draft.files[path] = data
    draft.add("configs", key, mapping(place, file=path))


def add_filler(
    draft: Draft,
    volume: str,
    archive: bytes,
    users: Sequence[Keys],
    place: YamlNode,
    *,
    is_written: bool,
    end: str = "",
) -> None:
    """Adds a helper service that unpacks ``archive`` into ``volume``. The services in ``users``
    wait for the helper. ``end`` continues the helper's script."""
    add_config(draft, volume, archive, place)
    script = [read_script("fill_volume.sh") + end, "/files.tar.gz", "/volume", owner(users)]
    if is_written:
        script.append(WRITTEN)
    _add_service(draft, volume, script, users, place)
    draft.services[volume]["configs"] = node_like(
        place, [{"source": volume, "target": "/files.tar.gz"}]
    )


def mark_of(volume: str, content: bytes) -> str:
    """Returns a hash of a folder's ``content``. It is slow, as a file may contain a password."""
    return slow_hash(content, volume, 10_000)[:8]


def add_mark(volume: str, mark: str, users: Sequence[Keys], place: YamlNode) -> None:
    """Gives the services in ``users`` a label that restarts them when ``mark`` changes."""
    for user in users:
        put(user, ("labels", FILES_LABEL + volume), node_like(place, mark))


def give_to_root(names: Collection[str], every: Collection[str]) -> str:
    """Returns lines for the end of a filler's script that make root the owner of ``names``."""
    paths = " ".join(shlex.quote(f"./{name}") for name in sorted(names))
    listing = "find ." if {*every} <= {*names} else f"printf '%s\\n' {paths}"
    return f"{listing} | {_TO_ROOT}" if names else ""


def add_owner(draft: Draft, volume: str, mode: int, users: Sequence[Keys], place: YamlNode) -> None:
    """Adds a helper service that sets the owner and mode of an empty volume. The services in
    ``users``, which mount the volume, wait for the helper."""
    _add_service(draft, volume, [_OWN, owner(users), f"{mode:o}"], users, place)


def _add_service(
    draft: Draft, volume: str, script: Sequence[str], users: Sequence[Keys], place: YamlNode
) -> None:
    keys: dict[str, Value] = {"command": ["sh", "-c", _RUN, *script]}
    add_service(draft, volume, keys, users, place, volume=volume, sign=FILLED)


def add_service(
    draft: Draft,
    name: str,
    keys: Mapping[str, Value],
    users: Sequence[Keys],
    place: YamlNode,
    *,
    volume: str,
    sign: str,
) -> None:
    """Adds a helper service with these compose ``keys``. The services in ``users`` wait until it
    has made the path ``sign``."""
    filler: Value = {
        "image": _IMAGE,
        **keys,
        "volumes": [{"type": "volume", "source": volume, "target": "/volume"}],
        "healthcheck": {
            "test": ["CMD", "test", "-e", sign],
            "start_period": "10m",
            "start_interval": "1s",
        },
    }
    draft.add("services", name, node_like(place, filler))
    draft.fillers.add(name)
    for user in users:
        put(user, ("depends_on", name), mapping(place, condition="service_healthy"))


def finish_fillers(services: Mapping[str, Service], draft: Draft) -> dict[str, Service]:
    """Makes a filler (a service that unpacks an archive of a bind-mounted folder into a volume) run
    on every phone if a service with that volume may run anywhere.

    It also extends the fillers' command to preserve absent files, modes and root's files, and gives
    root its private configs. No running service is restarted for that; the next edit brings it.
    """
    finished = dict(services)
    for key in draft.fillers:
        if any(
            key in service.depends_on and not volumes_to_pin(service)
            for service in services.values()
        ):
            finished[key] = replace(finished[key], mode="global")
        fill = read_script("fill_volume.sh")
        end = read_script("include/keep_modes.sh") + draft.filler_ends.get(
            finished[key].mounts[0].source, ""
        )
        start = _UNLESS_KEPT + read_script("include/fill_guard.sh")
        command = (
            f"{start}{word}relist_absent\n{end}" if word.startswith(fill) else word
            for word in finished[key].command
        )
        finished[key] = with_defaults(finished[key], command=tuple(command))
    for key, service in services.items():
        configs = tuple(
            replace(config, uid="0", gid="0") if config.source in draft.root_configs else config
            for config in service.configs
        )
        if configs != service.configs:
            finished[key] = with_defaults(service, configs=configs)
    return finished


def owner(users: Sequence[Keys]) -> str:
    """Returns the ``UID`` or ``UID:GID`` that should own the files that these services mount."""
    return numeric_user(users) or _USUAL_OWNER


def numeric_user(users: Sequence[Keys]) -> str:
    """Returns the first numeric ``user`` or ``PUID:PGID`` that a service in ``users`` sets, or an
    empty string. Root does not count."""
    for user in users:
        variables = entries(user, "environment")
        for ids in (text(user, "user"), f"{text(variables, 'PUID')}:{text(variables, 'PGID')}"):
            if NUMERIC_USER.fullmatch(ids):
                return ids
    return ""


@cache
def read_script(name: str) -> str:
    """Returns the text of a file in ``components/scripts``."""
    return (resources.files("components") / "scripts" / name).read_text("utf-8")
