"""Reads the lab config without Pulumi, which needs about a second to start and to decrypt."""

from pathlib import Path
from typing import Any, Final, cast

from components.base import user_files
from components.project import stack_settings

NAMESPACE: Final = "cloudlet:"
# Replaces each secret. It is long enough to pass the password checks.
HIDDEN: Final = "hidden-by-cloudlet"
# With another key, such as `environment`, Pulumi takes values from other places, too.
_USUAL_KEYS: Final = {"config", "encryptionsalt", "secretsprovider", "encryptedkey"}


def settings(file: Path) -> dict[str, Any] | None:
    """Returns the config values in the lab config whose keys start with ``cloudlet:``, without that
    prefix and with secrets hidden. The project's defaults count, too. Returns None if only Pulumi
    can read the files."""
    try:
        loaded: object = user_files.read_yaml(file)
        document = cast("dict[str, Any]", loaded) if isinstance(loaded, dict) else {}
        if not document.keys() <= _USUAL_KEYS or not isinstance(document.get("config"), dict):
            return None
        return {
            key.removeprefix(NAMESPACE): _without_secrets(value)
            for key, value in stack_settings.load(file).items()
            if key.startswith(NAMESPACE)
        }
    except OSError, ValueError:
        return None


def may_lack_name_passwords(file: Path) -> bool:
    """Returns whether the lab config may have a hostname with ``login: true`` and no password."""
    if not file.is_file() or b"login" not in file.read_bytes():
        return False
    try:
        written: Any = settings(file)
        entries = {
            key: target
            for key, target in written.get("names", {}).items()
            if type(target) is not str
        }
        known = written.get("namePasswords", ())
        return any(target.get("login") and key not in known for key, target in entries.items())
    except AttributeError, TypeError:
        # Only Pulumi can read the file, or it has a mistake.
        return True


def _without_secrets(value: object) -> Any:
    if isinstance(value, dict):
        inner = cast("dict[object, object]", value)
        if inner.keys() == {"secure"}:
            return HIDDEN
        return {str(key): _without_secrets(item) for key, item in inner.items()}
    if isinstance(value, list):
        return [_without_secrets(item) for item in cast("list[object]", value)]
    if value is None or isinstance(value, str | int | float):
        return value
    raise ValueError("Pulumi has its own spelling for values such as dates")
