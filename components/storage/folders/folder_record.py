"""The key ``folder`` of a volume's record, beside its image history. Does no I/O."""

import json
from dataclasses import asdict, dataclass
from typing import Any

from components.compose.folders.data_folders import FolderRole

_KEY = "folder"


@dataclass(frozen=True, kw_only=True)
class FolderRecord:
    """The role of the folder that a volume replaces.

    For an import, ``sources`` has the fingerprint of the copied files, and then those of the later
    versions that `up` has reported. ``is_pending`` is true until the stack's other folders have
    arrived, too.
    """

    role: FolderRole
    sources: tuple[str, ...] = ()
    is_pending: bool = False


def parse(text: str) -> FolderRecord | None:
    """Returns the folder in a volume's record; ``None`` if it is missing or damaged."""
    try:
        written = json.loads(text)[_KEY]
        return FolderRecord(
            role=FolderRole(written["role"]),
            sources=tuple(map(str, written["sources"])),
            is_pending=bool(written["is_pending"]),
        )
    except KeyError, TypeError, ValueError:
        return None


def with_folder(text: str, folder: FolderRecord | None) -> str:
    """Returns the volume's record ``text`` with ``folder``, if there is one."""
    if folder is None:
        return text
    try:
        whole: dict[str, Any] = {**json.loads(text)}
    except TypeError, ValueError:
        whole = {"services": {}}
    return json.dumps(whole | {_KEY: asdict(folder)}, separators=(",", ":"))
