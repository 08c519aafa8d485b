"""Looks into a project's files ``Pulumi.<lab>.yaml`` before Pulumi runs.

Nothing here reports a mistake in a file. The command or the program that uses the file does that.
"""

import os
import re
from collections.abc import Iterable
from pathlib import Path
from typing import Any, Final, cast

from components.base import user_files

from .folder import PROJECT_FILE, lab_folder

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


def load(file: Path) -> dict[str, Any]:
    """Returns the settings that Pulumi gives the program of the lab with this file, by their keys
    with the namespace. The defaults in Pulumi.yaml count, and secrets stay encrypted.

    Raises OSError or ValueError if one of the two files is unreadable.
    """
    project_file = lab_folder() / PROJECT_FILE
    project = _checked_map(user_files.read_yaml(project_file) if project_file.exists() else None)
    defaults: dict[str, Any] = {}
    for key, entry in _checked_map(project.get("config")).items():
        fields = cast("dict[str, Any]", entry) if isinstance(entry, dict) else {"value": entry}
        if (value := fields.get("value", fields.get("default"))) is not None:
            defaults[key] = value
    own = _checked_map(_checked_map(user_files.read_yaml(file)).get("config"))
    return {
        key if ":" in key else f"{project.get('name')}:{key}": value
        for key, value in (*defaults.items(), *own.items())
    }


def setting(file: Path, key: str) -> Any:
    """Returns one value of :func:`load`, such as ``ssh``; ``None`` if missing or unreadable."""
    try:
        settings = load(file)
    except OSError, ValueError:
        return None
    project = _as_map(yaml_or_none(lab_folder() / PROJECT_FILE)).get("name", "")
    return settings.get(f"{namespace(settings, project)}:{key}")


def own_entries(file: Path) -> dict[str, Any]:
    """Returns what the file itself has under ``config``, for questions about that file. For the
    value of a setting, use :func:`setting`."""
    return _as_map(_as_map(yaml_or_none(file)).get("config"))


def has_ssh_setting(file: Path) -> bool:
    """Returns whether the file has ``cloudlet:ssh``, which each lab needs. It searches the text, so
    that a mistake in the YAML does not change the answer."""
    return _SSH_SETTING.search(text_or_empty(file)) is not None


def describes_lab(file: Path) -> bool:
    """Returns whether the file has settings that ``deploy()`` reads, even if it lacks others."""
    if has_ssh_setting(file):
        return True
    settings = own_entries(file)
    # In a project named cloudlet, an own program may have this key, too. But a Phone takes no role.
    if any("role" in _as_map(phone) for phone in _as_map(settings.get("cloudlet:phones")).values()):
        return True
    # In older labs, the namespace is the project's name.
    logins = (_as_map(value) for key, value in settings.items() if key.endswith(":ssh"))
    return any("privateKeyFile" in login for login in logins)


def phone_addresses(file: Path) -> list[str]:
    """Returns the addresses under the setting ``phones``, as far as they are readable."""
    phones = _as_map(setting(file, "phones")).values()
    written = (_as_map(phone).get("address") for phone in phones)
    return [address for address in written if isinstance(address, str)]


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


def _checked_map(value: object) -> dict[str, Any]:
    """Like :func:`_as_map`, but raises ValueError for a value that is neither a map nor empty."""
    if value and not isinstance(value, dict):
        raise ValueError("a map is expected")
    return _as_map(cast("object", value))


def _as_map(value: object) -> dict[str, Any]:
    if not isinstance(value, dict):
        return {}
    return {str(key): item for key, item in cast("dict[object, Any]", value).items()}
