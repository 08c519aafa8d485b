"""Keeps the env files and secret files of an added application out of git."""

import os
import re
import shlex
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cloudlet.operations import last_deployed
from cloudlet.operations.catalogue import origin
from cloudlet.operations.errors import OperationError
from cloudlet.program import stack_files
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.config.paths import portable
from components.mounted_folders import git_files
from components.project.secret_names import is_secret_file

from .lab_edit import LabEdit

# These have the files of other projects, or are ignored as a whole.
_UNSEARCHED = {".git", ".cloudlet", ".venv", "node_modules", "site-packages", "vendor"}


def keep_out_of_git(edit: LabEdit, name: str) -> list[str]:
    """Makes git ignore the secret files of the stack ``name``, and returns messages for the user.
    Lists those that the stack reads under ``localFiles``, for the computers that lack them.

    Raises ComposeError for a mistake in the stack, and OperationError if git would take a file.
    """
    lines: list[str] = []
    ignored: list[str] = []
    files, read = _files(edit, name)
    if needed := {str(edit.written_paths([file])) for file in read}:
        listed = edit.get("stacks", name).get("localFiles") or ()
        edit.set(("stacks", name, "localFiles"), sorted({*listed, *needed}))
    for file in sorted(files):
        shown = portable(file, edit.root)
        if not file.exists():
            # The user may write a .env later.
            with suppress(OSError, GitError):
                _ignore(file)
            continue
        try:
            is_new = _ignore(file)
            if not git_files.tracked(file):
                ignored += [shown] * is_new
            elif git_files.is_committed(file):
                lines.append(
                    f"warning: {shown} is committed already; if it has a password, run "
                    f"`git rm --cached {shlex.quote(shown)}`, and change the password"
                )
            else:
                # A .gitignore has no effect on a file in the index.
                git_files.untrack(file)
                lines.append(f"git no longer tracks {shown}, so no commit takes its new content")
                ignored.append(shown)
        except (OSError, GitError) as error:
            reason = error.strerror if isinstance(error, OSError) else error
            raise OperationError(
                one_line(
                    f"{shown} may have secrets, but cannot be kept out of git ({reason}); correct "
                    "that, and add the application again"
                )
            ) from None
    if ignored:
        lines.append(
            f"git now ignores {', '.join(ignored)}; another computer that deploys {name} needs a "
            "copy"
        )
    return [*map(one_line, lines)]


def _files(edit: LabEdit, name: str) -> tuple[set[Path], set[Path]]:
    """Returns the stack's secret files, and the paths by which its compose files read them."""
    lab, root = edit.lab(), edit.root.resolve()
    stack = lab.stacks[name]
    # The files of a template have only placeholders.
    if origin.of_file(stack.files[0]):
        return set(), set()
    last = last_deployed.of_stack(edit.stack, lab)
    source = stack_files.source_of(lab, stack, edit.root, last)
    spec = stack_files.load_from(source, lab, stack, builds=True)
    folder = stack.files[0].parent.resolve()
    # The project's own folder also has the files of other stacks.
    data = {Path(data.source).resolve() for data in spec.data_folders if data.source}
    found = () if root.is_relative_to(folder) else _by_name(folder, data)
    # Git stores a link, and not the content of its target.
    files = {Path(os.path.realpath(folder / file)) for file in (*spec.secret_files, *found)}
    files = {
        file
        for file in files
        if file.parent.is_dir()
        and not file.is_dir()
        and (file.is_relative_to(folder) or file.is_relative_to(root))
    }
    read = {Path(os.path.normpath(file)) for file in source.folder.opened}
    return files, {file for file in read if file.is_file() and file.resolve() in files}


def _by_name(folder: Path, data: set[Path]) -> Iterator[Path]:
    """Yields the secret files below ``folder``, except in the imported folders ``data``."""
    for above, folders, files in os.walk(folder):
        folders[:] = [
            inner
            for inner in folders
            if inner not in _UNSEARCHED and Path(above, inner) not in data
        ]
        yield from (Path(above, file) for file in files if is_secret_file(file))


def _ignore(file: Path) -> bool:
    """Adds the file to the .gitignore beside it, which wins over all others. Returns whether that
    was needed. Outside a repository it is, because `git init` may follow."""
    rules = file.with_name(".gitignore")
    line = b"/" + re.sub(rb"[*?\[\\ ]", rb"\\\g<0>", os.fsencode(file.name))
    text = rules.read_bytes() if rules.exists() else b""
    is_ignored = git_files.is_ignored(file)
    if is_ignored or (is_ignored is None and line in text.splitlines()):
        return False
    if rules.is_symlink():
        raise GitError("git reads no .gitignore that is a link")
    with rules.open("ab") as output:
        output.write(b"\n" * (text[-1:] not in (b"", b"\n")) + line + b"\n")
    return True
