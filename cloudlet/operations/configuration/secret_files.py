"""Keeps the env files and secret files of an added application out of git."""

import os
import re
import shlex
from collections.abc import Callable, Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

from cloudlet.operations import last_deployed
from cloudlet.operations.catalogue import origin
from cloudlet.operations.errors import OperationError
from cloudlet.program import stack_files
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.config.fields import compose_files
from components.config.paths import portable
from components.mounted_folders import git_files
from components.project import private_keys
from components.project.errors import CloudletError
from components.project.secret_names import editor_copies, is_secret_file

from .lab_edit import LabEdit

# These have the files of other projects, or are ignored as a whole.
_UNSEARCHED = {".git", ".cloudlet", ".venv", "node_modules", "site-packages", "vendor"}


@contextmanager
def ignored_if_refused(edit: LabEdit, file: Path, show: Callable[[str], None]) -> Generator[None]:
    """If the ``with`` block refuses the compose file ``file``, makes git ignore those files of its
    folder that are secret by name or content. The user may run `git add` before the correction."""
    others = _stack_folders(edit)
    try:
        yield
    except CloudletError:
        if not origin.of_file(file):
            folder, root = file.parent.resolve(), edit.root.resolve()
            files = _in_reach([folder / ".env", *_search(folder, root, others)], folder, root)
            try:
                _ignore_all(files, edit.root, "this application", show)
            except OperationError as error:
                show(f"warning: {error}")
        raise


@contextmanager
def kept_out_of_git(edit: LabEdit, name: str, show: Callable[[str], None]) -> Generator[None]:
    """Makes git ignore the secret files of the stack ``name``, and lists those that the stack reads
    under ``localFiles``. Changes git's index only if the ``with`` block raises no error.

    Raises ComposeError for a mistake in the stack, and OperationError if git would take a file.
    """
    with ignored_if_refused(edit, edit.lab().stacks[name].files[0], show):
        files, read = _files(edit, name)
    listed = {Path(os.path.normpath(file)) for file in edit.lab().stacks[name].local_files}
    if needed := sorted(str(edit.written_paths([file])) for file in read - listed):
        edit.extend(("stacks", name, "localFiles"), needed)
    tracked = _ignore_all(files, edit.root, name, show)
    yield
    # A .gitignore has no effect on a file in the index.
    for file in tracked:
        with _explaining(shown := portable(file, edit.root)):
            show(one_line(_untrack(file, shown, is_read=file in {path.resolve() for path in read})))


def _ignore_all(files: set[Path], root: Path, name: str, show: Callable[[str], None]) -> list[Path]:
    """Makes git ignore the files of the stack ``name``, and returns those that git tracks."""
    ignored: list[str] = []
    tracked: list[Path] = []
    copies = {copy for file in files for copy in editor_copies(file)}
    for file in sorted(files | copies):
        if not os.path.exists(file):  # noqa: PTH110  never raises
            # The user may write a .env later, and an editor its copy.
            with suppress(OSError, GitError):
                _ignore(file)
            continue
        with _explaining(shown := portable(file, root)):
            is_new = _ignore(file)
            if git_files.tracked(file):
                tracked.append(file)
            # No other computer needs an editor's copy.
            elif is_new and file not in copies:
                ignored.append(shown)
    if ignored:
        copy = f"another computer that deploys {name} needs a copy"
        show(one_line(f"git now ignores {', '.join(ignored)}; {copy}"))
    return tracked


def _untrack(file: Path, shown: str, *, is_read: bool) -> str:
    """Removes the file from git's index if that keeps new content out, and returns a message. The
    next commit would delete a committed file in other clones, so its name alone is no reason."""
    change = git_files.change_of(file)
    if change == "added":
        git_files.untrack(file)
        return f"git now ignores {shown}, which was staged; another computer needs a copy"
    if change and is_read:
        git_files.untrack(file)
        return (
            f"git no longer tracks {shown}, so no commit takes its new content. Your next commit "
            "deletes it in other clones; copy it to each computer that deploys"
        )
    return (
        f"warning: {shown} is committed already; if it has a password, run "
        f"`git rm --cached {shlex.quote(shown)}`, and change the password"
    )


@contextmanager
def _explaining(shown: str) -> Generator[None]:
    try:
        yield
    except (OSError, GitError) as error:
        reason = error.strerror if isinstance(error, OSError) else error
        raise OperationError(
            one_line(
                f"{shown} may have secrets, but cannot be kept out of git ({reason}); correct "
                "that, and add the application again"
            )
        ) from None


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
    data = {Path(data.source).resolve() for data in spec.data_folders if data.source}
    found = _search(folder, root, data | _stack_folders(edit))
    files = _in_reach([*(folder / file for file in spec.secret_files), *found], folder, root)
    read = {Path(os.path.normpath(file)) for file in source.folder.opened}
    return files, {file for file in read if file.is_file() and file.resolve() in files}


def _stack_folders(edit: LabEdit) -> set[Path]:
    return {stack.files[0].parent.resolve() for stack in edit.lab().stacks.values()}


def _in_reach(files: Iterable[Path], folder: Path, root: Path) -> set[Path]:
    """Returns the real paths of the files that lie in the application's or the project's folder."""
    # Git stores a link, and not the content of its target.
    real = {Path(os.path.realpath(file)) for file in files}
    return {
        file
        for file in real
        if file.parent.is_dir()
        and not file.is_dir()
        and (file.is_relative_to(folder) or file.is_relative_to(root))
    }


def _search(folder: Path, root: Path, skipped: set[Path]) -> Iterator[Path]:
    """Yields the secret files below ``folder``, except in the subfolders ``skipped`` and in those
    of the catalogue's applications, which another lab may have."""
    # The project's own folder also has the files of other stacks.
    if root.is_relative_to(folder):
        return
    for above, folders, files in os.walk(folder):
        folders[:] = [
            inner
            for inner in folders
            if inner not in _UNSEARCHED
            and Path(above, inner) not in skipped
            and not any(map(origin.of_file, compose_files(Path(above, inner))))
        ]
        yield from (Path(above, file) for file in files if _is_secret(Path(above), file))


def _is_secret(folder: Path, name: str) -> bool:
    # Git cannot take a file that this user cannot read, either.
    with suppress(OSError):
        return is_secret_file(name) or private_keys.is_key(folder, name)
    return False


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
