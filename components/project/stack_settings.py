"""Looks into a project's files ``Pulumi.<lab>.yaml`` before Pulumi runs.

Nothing here reports a mistake in a file. The command or the program that uses the file does that.
"""

import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final, cast

from components.base import user_files

from .folder import PROJECT_FILE

# The environment variable with the lab of the user's command, so that hints from child processes
# name the same lab.
LAB: Final = "CLOUDLET_LAB"
CONFIG_FILE: Final = "PULUMI_OPTION_CONFIG_FILE"
_SSH_SETTING: Final = re.compile(r"^[ \t]+[\"']?cloudlet:ssh[\"']? *:", re.MULTILINE)


def namespace(keys: Iterable[str], project: str) -> str:
    """Returns the Pulumi config namespace: ``cloudlet``, or the project's name in older labs."""
    return project if f"{project}:phones" in keys else "cloudlet"


def files_in(folder: Path) -> list[Path]:
    """Returns the files of all Pulumi stacks of the project in ``folder``."""
    return sorted(folder.glob("Pulumi.*.yaml"))


def file_of(folder: Path, lab: str) -> Path:
    """Returns the file that Pulumi reads for this lab. It may be missing."""
    return Path(os.environ.get(CONFIG_FILE) or folder / f"Pulumi.{lab}.yaml")


def read(file: Path) -> dict[str, Any]:
    """Returns the file's settings, by their keys with the namespace."""
    return _as_map(_as_map(yaml_or_none(file)).get("config"))


def written(folder: Path, lab: str, key: str) -> Any:
    """Returns a setting of the lab's file, such as ``ssh``; ``None`` if missing or unreadable."""
    settings = read(file_of(folder, lab))
    match yaml_or_none(folder / PROJECT_FILE):
        case {"name": str(project)}:
            return settings.get(f"{namespace(settings, project)}:{key}")
        case _:
            return None


def has_ssh_setting(file: Path) -> bool:
    """Returns whether the file has ``cloudlet:ssh``, which each lab needs. It searches the text, so
    that a mistake in the YAML does not change the answer."""
    return _SSH_SETTING.search(text_or_empty(file)) is not None


def describes_lab(file: Path) -> bool:
    """Returns whether the file has settings that ``deploy()`` reads, even if it lacks others."""
    if has_ssh_setting(file):
        return True
    settings = read(file)
    # In a project named cloudlet, an own program may have this key, too. But a Phone takes no role.
    if any("role" in _as_map(phone) for phone in _as_map(settings.get("cloudlet:phones")).values()):
        return True
    # In older labs, the namespace is the project's name.
    logins = (_as_map(value) for key, value in settings.items() if key.endswith(":ssh"))
    return any("privateKeyFile" in login for login in logins)


def phone_addresses(file: Path) -> list[str]:
    """Returns the addresses under the file's setting ``phones``, as far as they are readable."""
    addresses: list[str] = []
    for key, phones in read(file).items():
        if key.endswith(":phones"):
            written = (_as_map(phone).get("address") for phone in _as_map(phones).values())
            addresses += (address for address in written if isinstance(address, str))
    return addresses


def text_or_empty(file: Path) -> str:
    """Returns a file's text; empty if it is missing or unreadable."""
    try:
        return user_files.read_text(file)
    except OSError, ValueError:
        return ""


def yaml_or_none(file: Path) -> Any:
    """Returns a YAML file's content; ``None`` if it is missing, unreadable or invalid."""
    try:
        return user_files.read_yaml(file)
    except OSError, ValueError:
        return None


def _as_map(value: object) -> dict[str, Any]:
    if not isinstance(value, dict):
        return {}
    return {str(key): item for key, item in cast("dict[object, Any]", value).items()}
