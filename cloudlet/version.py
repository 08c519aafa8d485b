"""Names the release of cloudlet that runs."""

import hashlib
from contextlib import suppress
from importlib import metadata
from pathlib import Path
from typing import Final

from components.project.folder import SOURCE, is_checkout
from components.project.processes import capture

_PACKAGES: Final = ("cloudlet", "components")
# As fallback-version in pyproject.toml.
_WITHOUT_GIT: Final = "0.1.0"


def describe() -> str:
    """Returns the package's version, or a clone's commit. Without git's history, as in a
    downloaded archive, a checksum of the code stands for them."""
    if is_checkout(SOURCE):
        return of_checkout(SOURCE)
    version = metadata.version("cloudlet")
    return _by_content(SOURCE) if version == _WITHOUT_GIT else version


def of_checkout(folder: Path) -> str:
    """Returns the last commit that changed cloudlet itself, as later ones may be the user's."""
    log = ("log", "-1", "--no-show-signature", "--format=%h (%cs)")
    paths = (*_PACKAGES, "lab_template", "requirements.txt")
    with suppress(OSError):
        found = capture(("git", "-C", folder, *log, "--", *paths)).stdout.strip()
        if found and (folder / ".git").exists():
            return found
    return _by_content(folder)


def _by_content(folder: Path) -> str:
    files = sorted(file for name in _PACKAGES for file in (folder / name).rglob("*"))
    code = b"".join(file.read_bytes() for file in files if file.suffix in (".py", ".sh"))
    return f"{_WITHOUT_GIT}+{hashlib.sha256(code).hexdigest()[:8]}"
