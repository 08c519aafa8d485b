"""Notices a lab's SSH key in the project folder, from where a commit may take it."""

import os
import shlex
import shutil
from pathlib import Path

from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.project import run_options
from components.storage.folders import git_files


def path_in_project(key: Path, root: Path) -> Path | None:
    """Returns the key's real path within ``root``, unless it lies outside or in ``.cloudlet``,
    which git ignores as a whole."""
    # Git stores a link, and not the content of its target.
    file, top = Path(os.path.realpath(key)), root.resolve()
    if top not in file.parents or file.is_relative_to(top / ".cloudlet"):
        return None
    return file.relative_to(top)


def warnings(key: Path, root: Path) -> list[str]:
    """Returns a warning if git tracks the key or would take it; none if git is not installed."""
    # A preview may read a copy of the project, which has no repository.
    key, root = (
        Path(str(path).removeprefix(run_options.current().copy_root)) for path in (key, root)
    )
    inner = path_in_project(key, root)
    if inner is None or not os.path.isfile(file := root.resolve() / inner):  # noqa: PTH113  never raises
        return []
    if shutil.which("git") is None:
        return []
    problem = ""
    try:
        if git_files.tracked(file):
            problem = (
                f"git tracks {inner}, which controls all phones; run `git rm --cached "
                f"{shlex.quote(str(inner))}`, and list it in .gitignore. If a commit with it has "
                "left this computer, replace the key"
            )
        elif git_files.is_ignored(file) is False:
            problem = (
                f"`git add` would take {inner}, which controls all phones; list it in .gitignore, "
                "or move it out of the project folder"
            )
    except GitError as error:
        problem = f"cloudlet cannot tell whether git would take {inner}; {error}"
    return [one_line(f"ssh.privateKeyFile: {problem}")] if problem else []
