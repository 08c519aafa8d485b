"""Lets each computer keep the SSH key at a path of its own, without a change in Pulumi's state.

The state keeps the path with which a phone was first deployed. A computer with a different path has
a link to its key in ``.cloudlet/keys``. Providers, commands and ``ssh`` prefer that link, also in a
refresh or destroy, which runs no program.
"""

import os
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any

from components.base.atomic_file import replace_link
from components.dial import key_link
from components.project import ignored_folders
from components.project.folder import lab_folder


def own_key(phone: Mapping[str, Any]) -> str:
    """Returns this computer's key file for a phone's properties; empty if it is the stored one."""
    link = _link(phone)
    # Without `exists`, a link would hide the stored path after the project or the key has moved.
    return str(link.readlink()) if link.is_symlink() and link.exists() else ""


def use(key_file: str, phone: Mapping[str, Any]) -> None:
    """Makes this computer log in with ``key_file`` where the state has these properties of a phone.
    Raises OSError."""
    own, link = _absolute(key_file), _link(phone)
    # For some keys with a passphrase, ssh needs the public key, and looks for it beside the link.
    for suffix in ("", ".pub"):
        if own != _absolute(phone["key_file"]):
            ignored_folders.make_generated(link.parent)
            replace_link(Path(f"{link}{suffix}"), Path(f"{own}{suffix}"))
        elif Path(f"{link}{suffix}").is_symlink():
            Path(f"{link}{suffix}").unlink(missing_ok=True)


def use_for_all(key_file: str, phones: Iterable[Mapping[str, Any]]) -> None:
    """Calls :func:`use` for each phone. If that fails, the login names the stored path."""
    with suppress(OSError):
        for phone in phones:
            use(key_file, phone)


def _link(phone: Mapping[str, Any]) -> Path:
    return lab_folder() / key_link(phone["key_file"], phone["host"], int(phone["port"]))


def _absolute(key_file: str) -> Path:
    return lab_folder() / os.path.expanduser(key_file)  # noqa: PTH111  never raises
