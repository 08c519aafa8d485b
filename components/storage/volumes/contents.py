"""Asks a phone what kind of files a volume has."""

import re

from components.remote.logins import connect
from components.remote.scripts import run_script
from components.remote.ssh import Host
from components.storage.downgrades.listings import Listing
from components.storage.files import databases

from .on_phones import FILES_SECONDS, QUERY_SECONDS

SCRIPT = "volume_contents.sh"


def has_written_files(host: Host, volume: str, subpath: str) -> bool:
    """Returns whether a folder of the volume has files besides those of a mirror. Raises
    PhoneError."""
    return _ask(host, "written", SOURCE=volume, SUBPATH=subpath).strip() != "empty"


def database_files(host: Host, source: str, subpath: str) -> list[str]:
    """Returns the names of the databases' files in a folder of a volume, or in a bind mount's
    source. Raises PhoneError."""
    pattern = re.sub(r"\{\{.*?\}\}", "*", source)
    printed = _ask(host, "databases", SOURCE=pattern, SUBPATH=subpath, NAMES=databases.NAMES)
    return printed.splitlines()


def listing(host: Host, source: str, subpath: str) -> Listing | None:
    """Describes a folder of a volume or of the phone's path ``source``; ``None`` if the phone lacks
    that path. Raises PhoneError."""
    printed = _ask(host, "listing", FILES_SECONDS, SOURCE=source, SUBPATH=subpath)
    match printed.removesuffix("\n").split("\n"):
        case ["missing"]:
            return None
        case ["empty"]:
            return Listing()
        case lines:
            return Listing(written=int(lines[0]), names=frozenset(lines[1:]))


def _ask(host: Host, task: str, seconds: float = QUERY_SECONDS, /, **settings: str) -> str:
    with connect(host) as session:
        # A path may contain a secret, so it must not be on the command line.
        return run_script(session, SCRIPT, task, settings=settings, seconds=seconds)
