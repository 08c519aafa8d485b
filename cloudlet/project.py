"""Writes the Pulumi project for labs outside of a checkout."""

import shutil
from pathlib import Path
from typing import Final

from cloudlet.toolchain import lab_files
from cloudlet.toolchain.errors import ToolchainError
from components.project.dial_file import DIAL, copy_if_changed
from components.project.folder import PROJECT_FILE, SOURCE, is_checkout

_HERE: Final = Path(__file__).resolve().parent
TEMPLATE: Final = next(
    (folder for folder in (_HERE / "lab_template", SOURCE / "lab_template") if folder.is_dir()),
    SOURCE,
)
# Editors check labs' files with it. The first line of a lab's file names this path.
SCHEMA: Final = "docs/Pulumi.schema.json"


def is_empty(folder: Path) -> bool:
    """Whether the folder has only hidden files and Python environments."""
    return all(
        path.name.startswith(".") or (path / "pyvenv.cfg").is_file() for path in folder.iterdir()
    )


def write_project(folder: Path) -> list[str]:
    """Writes a new project into `folder`, and returns its paths, at most two levels deep.

    Existing files stay as they are.

    Raises:
        ToolchainError: there is a project already.
    """
    if (folder / PROJECT_FILE).exists():
        raise ToolchainError(f"{folder} has a {PROJECT_FILE} already")
    _check_links()
    written: list[str] = []
    # The project file comes last, so that a second try can complete an interrupted one.
    files = sorted(_files(), key=lambda name: name == PROJECT_FILE)
    for name in files:
        target = folder / name
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            shutil.copyfile(TEMPLATE / name, target)
            # Images run some of the scripts.
            target.chmod(target.stat().st_mode | (TEMPLATE / name).stat().st_mode & 0o111)
            written.append("/".join(name.split("/")[:2]))
    return list(dict.fromkeys(written))


def update_own_files(folder: Path) -> None:
    """Updates the two files of a project that belong to cloudlet."""
    if is_checkout(folder) or (folder / "components" / "__init__.py").exists():
        # In a checkout, these files are part of it.
        return
    if not any(map(lab_files.is_lab_file, folder.glob("Pulumi.*.yaml"))):
        # A project that has nothing to do with cloudlet.
        return
    _check_links()
    for name in (DIAL, SCHEMA):
        copy_if_changed(TEMPLATE / name, folder / name)


def _check_links() -> None:
    """Git for Windows writes a link as a text file that has the link's target."""
    if (TEMPLATE / DIAL).read_bytes().startswith(b"../"):
        raise ToolchainError(
            f"{TEMPLATE} has text files instead of links, as Git for Windows writes them; clone "
            "cloudlet again with the git of WSL, and install it from that clone"
        )


def _files() -> list[str]:
    return [
        path.relative_to(TEMPLATE).as_posix()
        for path in TEMPLATE.rglob("*")
        if path.is_file() and path.parent.name != "__pycache__"
    ]
