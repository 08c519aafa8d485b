"""Creates the files of a Pulumi project, for labs outside a git checkout of cloudlet."""

from pathlib import Path
from typing import Final

from cloudlet import requirement, shipped_files, shipped_programs
from cloudlet.errors import SetupError
from cloudlet.lab_file import lab_files
from cloudlet.lab_file.lab_location import project_name
from cloudlet.shipped_files import TEMPLATE
from components.base import atomic_file
from components.project.dial_file import DIAL, copy_if_changed
from components.project.folder import PROJECT_FILE, is_clone
from components.project.own_program import SCHEMA, is_own_program

WORKFLOW: Final = ".github/workflows/preview.yml"


def is_empty(folder: Path, but: Path | None = None) -> bool:
    """Returns whether the directory contains only hidden files and virtual environments. With
    ``but``, it may also contain backup files, and the folder of that one."""
    return all(
        path.name.startswith(".")
        or (path / "pyvenv.cfg").is_file()
        or (but and (path.suffix == ".age" or but.resolve().is_relative_to(path.resolve())))
        for path in folder.iterdir()
    )


def write_project(folder: Path) -> list[str]:
    """Writes a new project into `folder`, and returns its paths, at most two levels deep.

    Existing files stay as they are, except that a requirements.txt gets a line for cloudlet.

    Raises:
        SetupError: the folder already contains a project.
    """
    if (folder / PROJECT_FILE).exists():
        raise SetupError(f"{folder} has a {PROJECT_FILE} already")
    return write_missing(folder)


def write_missing(folder: Path) -> list[str]:
    """Writes those files of a new project that `folder` lacks, and returns their paths."""
    _check_links()
    # The project file is written last, so that a retry can complete an interrupted run.
    files = sorted(_files(), key=lambda name: name == PROJECT_FILE)
    return requirement.write(folder) + _copy_missing(folder, files)


def _copy_missing(folder: Path, files: list[str]) -> list[str]:
    written: list[str] = []
    for name in files:
        target = folder / name
        if not target.exists():
            target.parent.mkdir(parents=True, exist_ok=True)
            target.write_bytes(_shipped_content(name))
            # Keeps the executable bit, because images run some of the scripts.
            target.chmod(target.stat().st_mode | _shipped_mode(name) & 0o111)
            written.append("/".join(name.split("/")[:2]))
    return list(dict.fromkeys(written))


def write_for_ci(folder: Path) -> list[str]:
    """Pins the installed cloudlet in an existing project, and adds the workflow if it is missing.
    Returns the paths that it wrote. Raises SetupError in any other folder."""
    _check_project(folder)
    written = requirement.write(folder)
    if not (folder / WORKFLOW).exists():
        copy_if_changed(TEMPLATE / WORKFLOW, folder / WORKFLOW)
        written.append(WORKFLOW)
    return written


def upgrade(folder: Path) -> tuple[list[str], list[str]]:
    """Renews the unedited files of an existing project, and its pin of an installed cloudlet.
    Returns the paths that it wrote, and the edited ones. Raises SetupError in other folders."""
    _check_project(folder)
    project_name(folder)
    outdated, edited = shipped_files.compare(folder)
    # A renewed stack may need new files in its folder. Any other missing file was deleted.
    stacks = (Path(name.split("/")[1]).stem for name in outdated if name.startswith("stacks/"))
    renewed = tuple(f"stacks/{stack}/" for stack in stacks)
    written = _copy_missing(folder, sorted(name for name in _files() if name.startswith(renewed)))
    for name in outdated:
        atomic_file.edit(folder / name, _shipped_content(name))
    return [*written, *outdated, *requirement.renew(folder)], edited


def _check_project(folder: Path) -> None:
    if not (folder / PROJECT_FILE).exists():
        raise SetupError(f"{folder} has no {PROJECT_FILE}; go to the folder of your labs")
    if is_clone(folder):
        raise SetupError(
            "a clone of cloudlet already has its workflow and its requirements, and git renews its "
            "files; see docs/guides/upgrade-cloudlet.md"
        )


def update_own_files(folder: Path) -> None:
    """Updates a Pulumi project's copies of cloudlet's SSH helper dial.py and of its JSON Schema."""
    if is_clone(folder) or not any(map(lab_files.is_lab_file, folder.glob("Pulumi.*.yaml"))):
        return
    _check_links()
    names = (DIAL,) if is_own_program() else (DIAL, SCHEMA)
    for name in names:
        copy_if_changed(TEMPLATE / name, folder / name)


def _check_links() -> None:
    """Raises if cloudlet was cloned by Git for Windows, which writes symlinks as text files."""
    if (TEMPLATE / DIAL).read_bytes().startswith(b"../"):
        raise SetupError(
            f"{TEMPLATE} has text files instead of links, as Git for Windows writes them; clone "
            "cloudlet again with the git of WSL, and install it from that clone"
        )


def _files() -> list[str]:
    return [
        path.relative_to(TEMPLATE).as_posix()
        for path in TEMPLATE.rglob("*")
        if not path.is_dir() and path.parent.name != "__pycache__"
    ]


def _shipped_content(name: str) -> bytes:
    try:
        return shipped_files.read(name)
    except FileNotFoundError as error:
        raise SetupError(str(error)) from None


def _shipped_mode(name: str) -> int:
    program = shipped_programs.listed().get(name)
    return int(program.mode, 8) if program else (TEMPLATE / name).stat().st_mode
