"""Keeps the env files and secret files of an application out of git."""

import os
import re
import shlex
from collections.abc import Callable, Collection, Generator, Iterable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path

from cloudlet.operations import last_deployed
from cloudlet.program import stack_files
from components.base import private_keys
from components.base.errors import CloudletError
from components.base.secret_names import editor_copies, is_editor_copy, is_secret_file
from components.compose import ComposeError, DataFolder
from components.compose.report import one_line
from components.compose.translation.disk import GitError
from components.config.fields import compose_files
from components.config.paths import portable
from components.project import template_origin
from components.storage.folders import git_files, secret_rules

from .lab_edit import LabEdit

# These have the files of other projects, or are ignored as a whole.
_UNSEARCHED = {".git", ".cloudlet", ".venv", "node_modules", "site-packages", "vendor"}
# A mounted folder may have a million files. After so many, only a likely name is worth a look.
_MAX_OPENED = 2000
_LIKE_A_KEY = re.compile(r"(?i)^id_|(key|priv\w*|\.(pem|der|p8|asc|pfx|p12|jks))\d*(\.(pem|txt))?$")


@dataclass(frozen=True, kw_only=True)
class _Places:
    """The real paths of an application's folder, the project's, and the folders that services
    mount or may mount. ``of_stacks`` has the folder of each stack."""

    folder: Path
    root: Path
    mounted: Collection[Path]
    of_stacks: Collection[Path]

    def is_in_reach(self, path: Path) -> bool:
        return path.is_relative_to(self.folder) or path.is_relative_to(self.root)

    def for_rules(self, file: Path) -> Path:
        """Returns the folder for a new .gitignore, which an import must not copy to a phone."""
        folders = [above for above in file.parents if self.is_in_reach(above)]
        outside = (above for above in folders if not any(map(above.is_relative_to, self.mounted)))
        return next(outside, folders[-1])


@dataclass(frozen=True, kw_only=True)
class _Found:
    """A stack's secret ``files`` by their real paths. The others are paths as the stack writes
    them: ``needed`` for each deployment, and ``imported`` once. ``imports`` are the paths of the
    data that `up` copies into volumes."""

    places: _Places
    files: set[Path]
    needed: set[Path]
    imported: set[Path]
    imports: Collection[Path] = ()


@contextmanager
def ignored_if_refused(edit: LabEdit, file: Path, show: Callable[[str], None]) -> Generator[None]:
    """If the ``with`` block refuses the compose file ``file``, makes git ignore those files of its
    folder that are secret by name or content. The user may run `git add` before the correction."""
    others = _stack_folders(edit)
    try:
        yield
    except CloudletError:
        if not template_origin.of_file(file):
            folder, root = file.parent.resolve(), edit.root.resolve()
            # Without a valid stack, any subfolder may be a mounted one.
            inner = _subfolders(folder, root)
            places = _Places(folder=folder, root=root, mounted=inner, of_stacks=others)
            files = _in_reach([folder / ".env", *_search(places, data=inner)], places)
            try:
                _ignore_all(files, places, "this application", show)
            except ComposeError as error:
                show(f"warning: {error}")
        raise


@contextmanager
def kept_out_of_git(edit: LabEdit, name: str, show: Callable[[str], None]) -> Generator[None]:
    """Makes git ignore the secret files of the stack ``name``, and lists those that it reads or
    mounts under ``localFiles``. Changes git's index only if the ``with`` block raises no error.

    Raises ComposeError for a mistake in the stack, or if git would take a file.
    """
    with ignored_if_refused(edit, edit.lab().stacks[name].files[0], show):
        found = _files(edit, name)
    tracked = _ignore_all(found.files, found.places, name, show)
    for folder in found.imports:
        with secret_rules.explaining(shown := portable(folder, found.places.root)):
            if secret_rules.ignore_import(folder, found.places.root):
                show(one_line(f"git now ignores {shown}, which has the data of {name}"))
    # A clone has none of the data that the user ignores, but it has the files beside these.
    singly = secret_rules.listed(file.resolve() for file in found.imported)
    local = found.needed | {file for file in found.imported if file.resolve() in singly}
    listed = {Path(os.path.normpath(file)) for file in edit.lab().stacks[name].local_files}
    if new := sorted(str(edit.written_paths([file])) for file in local - listed):
        edit.extend(("stacks", name, "localFiles"), new)
    yield
    # A .gitignore has no effect on a file in the index.
    used = {file.resolve() for file in local}
    for file in tracked:
        with secret_rules.explaining(shown := portable(file, found.places.root)):
            show(one_line(_untrack(file, shown, is_read=file in used)))


def keep_new_out_of_git(
    edit: LabEdit, files: Collection[Path], show: Callable[[str], None]
) -> None:
    """Does what `add` does for each stack that has one of these new secret ``files``, given by
    their real paths. Raises ComposeError if git would still take one."""
    for name in edit.get("stacks"):
        try:
            found = _files(edit, name)
        except CloudletError:
            # The deployment reports the mistake, if it concerns this stack.
            continue
        if not found.files.isdisjoint(files):
            # A new edit, because the one of an earlier stack is saved.
            own = LabEdit(edit.stack, edit.root)
            with kept_out_of_git(own, name, show):
                own.save()


def _ignore_all(
    files: set[Path], places: _Places, name: str, show: Callable[[str], None]
) -> list[Path]:
    """Makes git ignore the files of the stack ``name``, and returns those that git tracks."""
    ignored: list[str] = []
    tracked: list[Path] = []
    copies = {copy for file in files for copy in editor_copies(file)}
    for file in sorted(files | copies):
        if not os.path.exists(file):  # noqa: PTH110  never raises
            # The user may write a .env later, and an editor its copy.
            with suppress(OSError, GitError):
                secret_rules.ignore(file, places.for_rules(file))
            continue
        with secret_rules.explaining(shown := portable(file, places.root)):
            is_new = secret_rules.ignore(file, places.for_rules(file))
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


def _files(edit: LabEdit, name: str) -> _Found:
    lab, root = edit.lab(), edit.root.resolve()
    stack = lab.stacks[name]
    folder, of_stacks = stack.files[0].parent.resolve(), _stack_folders(edit)
    # The files of a template have only placeholders.
    if template_origin.of_file(stack.files[0]):
        places = _Places(folder=folder, root=root, mounted=(), of_stacks=of_stacks)
        return _Found(places=places, files=set(), needed=set(), imported=set())
    last = last_deployed.of_stack(edit.stack, lab)
    source = stack_files.source_of(lab, stack, edit.root, last)
    spec = stack_files.load_from(source, lab, stack, builds=True)
    mounts = {
        Path(mount.source or mount.place): mount for mount in spec.data_folders if mount.has_files
    }
    mounted = {path.resolve() for path, mount in mounts.items() if not mount.is_file}
    places = _Places(folder=folder, root=root, mounted=mounted, of_stacks=of_stacks)
    data = {path.resolve() for path, mount in mounts.items() if mount.source}
    named = (folder / file for file in spec.secret_files)
    files = _in_reach([*named, *_search(places, data=data)], places)
    read = {Path(os.path.normpath(file)) for file in source.folder.opened}
    needed = {file for file in read if file.is_file() and file.resolve() in files}
    imported: set[Path] = set()
    for path, mount in mounts.items():
        (imported if mount.source else needed).update(_sent(files, path, mount))
    imports = secret_rules.pure_imports(spec, stack.files[0])
    return _Found(places=places, files=files, needed=needed, imported=imported, imports=imports)


def _sent(files: Iterable[Path], path: Path, mount: DataFolder) -> Iterator[Path]:
    """Yields the ``files`` that a service gets with the mounted ``path``, as paths below it."""
    real = path.resolve()
    for file in files:
        if file.is_relative_to(real) and file.is_file() and not is_editor_copy(file.name):
            inner = file.relative_to(real)
            if not any(map(inner.is_relative_to, mount.left_out)):
                yield path / inner


def _stack_folders(edit: LabEdit) -> set[Path]:
    return {stack.files[0].parent.resolve() for stack in edit.lab().stacks.values()}


def _in_reach(files: Iterable[Path], places: _Places) -> set[Path]:
    """Returns the real paths of the files that lie in the application's or the project's folder."""
    # Git stores a link, and not the content of its target.
    real = {Path(os.path.realpath(file)) for file in files}
    return {
        file
        for file in real
        if file.parent.is_dir() and not file.is_dir() and places.is_in_reach(file)
    }


def _subfolders(folder: Path, root: Path) -> set[Path]:
    if root.is_relative_to(folder):
        return set()
    _, names, _ = next(os.walk(folder), ("", list[str](), list[str]()))
    inner = (folder / name for name in names if name not in _UNSEARCHED)
    return {path for path in inner if not path.is_symlink()}


def _search(places: _Places, data: Collection[Path]) -> Iterator[Path]:
    """Yields the secret files of the application's folder and the mounted ones, except of those
    ``data`` folders that git ignores as a whole."""
    for top in {places.folder, *places.mounted}:
        # The project's own folder also has the files of other stacks.
        if places.root.is_relative_to(top) or not places.is_in_reach(top):
            continue
        if (top != places.folder and _is_of_others(top, places)) or (top in data and _is_out(top)):
            continue
        for count, (folder, name) in enumerate(_walk(top, places)):
            may_open = count < _MAX_OPENED or top not in places.mounted or _LIKE_A_KEY.search(name)
            if is_secret_file(name) or (may_open and _is_key(Path(folder), name)):
                yield Path(folder, name)


def _walk(top: Path, places: _Places) -> Iterator[tuple[str, str]]:
    """Yields the folder and name of each file, without those of inner mounted folders."""
    for above, folders, files in os.walk(top):
        folders[:] = [
            inner
            for inner in sorted(folders)
            if inner not in _UNSEARCHED
            and Path(above, inner) not in places.mounted
            and not _is_of_others(Path(above, inner), places)
        ]
        yield from ((above, file) for file in sorted(files))


def _is_of_others(folder: Path, places: _Places) -> bool:
    """Returns whether a stack or a catalogue's application, maybe of another lab, lies there."""
    return folder in places.of_stacks or any(map(template_origin.of_file, compose_files(folder)))


def _is_out(folder: Path) -> bool:
    """Returns whether `git add` is sure to take nothing from the folder."""
    with suppress(GitError):
        return bool(git_files.is_ignored(folder)) and not git_files.tracked(folder)
    return False


def _is_key(folder: Path, name: str) -> bool:
    # Git cannot take a file that this user cannot read, either.
    with suppress(OSError):
        return private_keys.is_key(folder, name)
    return False
