"""The number of this release, and the version of a package that is built from this code.

Hatch runs this file alone while it builds, so it imports only the standard library.
"""

import hashlib
import subprocess
from pathlib import Path
from typing import Final

NUMBER: Final = "0.12.0"
PACKAGES: Final = ("cloudlet", "components")
# Git's own abbreviation grows with the repository, so two clones could differ in it.
_DIGITS: Final = 8


def package_version(folder: Path) -> str:
    """Returns the version of a package that is built from the source in ``folder``.

    Each commit and each edit of the code gets its own, because pip keeps what is installed if a new
    wheel has the same version.
    """
    commit = _git(folder, "rev-parse", "--verify", "--quiet", "HEAD")
    if not commit:
        return by_content(folder)
    is_edited = bool(_git(folder, "status", "--porcelain", "--", *PACKAGES))
    return f"{by_commit(commit)}.{_checksum(folder)}" if is_edited else by_commit(commit)


def by_commit(commit: str) -> str:
    """Returns the version of a commit, such as ``1.2.0+g1a2b3c4d``."""
    return f"{NUMBER}+g{commit[:_DIGITS]}"


def by_content(folder: Path) -> str:
    """Returns the version of source without git's history, as in a downloaded archive."""
    return f"{NUMBER}+{_checksum(folder)}"


def _checksum(folder: Path) -> str:
    files = sorted(file for name in PACKAGES for file in (folder / name).rglob("*"))
    code = b"".join(file.read_bytes() for file in files if file.suffix in (".py", ".sh"))
    return hashlib.sha256(code).hexdigest()[:_DIGITS]


def _git(folder: Path, *arguments: str) -> str:
    # An archive may be unpacked inside a different repository, whose commit git would name.
    if not (folder / ".git").exists():
        return ""
    command = ("git", "-C", folder, *arguments)
    try:
        result = subprocess.run(command, capture_output=True, check=False)
    except OSError:
        return ""
    return result.stdout.decode(errors="replace").strip()
