"""Names the release of cloudlet that runs."""

from contextlib import suppress
from importlib import metadata
from pathlib import Path

from cloudlet import release
from components.base.processes import capture
from components.project.folder import SOURCE, is_checkout


def describe() -> str:
    """Returns the release's number, followed by the commit or by a checksum of the code."""
    return of_checkout(SOURCE) if is_checkout(SOURCE) else metadata.version("cloudlet")


def of_checkout(folder: Path) -> str:
    """Returns the version with the last commit that changed cloudlet itself, as later ones may be
    the user's."""
    log = ("log", "-1", "--no-show-signature", "--format=%H")
    paths = (*release.PACKAGES, "lab_template", "requirements.txt")
    with suppress(OSError):
        commit = capture(("git", "-C", folder, *log, "--", *paths)).stdout.strip()
        if commit and (folder / ".git").exists():
            return release.by_commit(commit)
    return release.by_content(folder)
