"""Collects the files of this computer that `up` needs, for a backup."""

import os
import stat
from collections.abc import Iterable, Mapping, Sequence
from itertools import filterfalse
from pathlib import Path

from cloudlet.program import stack_files
from components import config
from components.base.errors import CloudletError
from components.base.relative_paths import parents
from components.base.sizes import format_size
from components.compose import Build
from components.compose.folders import listing
from components.compose.folders.data_folders import KEEP_FILE, RELEASE_SUFFIX, FolderRole, key_of
from components.compose.report import one_line
from components.config.fields import from_root
from components.config.paths import portable
from components.images.builds import build_context
from components.project.folder import PROJECT_FILE, is_checkout
from components.project.hints import hint
from components.storage.folders import lab_keys
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.last_deployment import LastDeployment
from components.storage.folders.stack_paths import BuildPaths, MountedPath, StackPaths
from components.storage.folders.stack_source import StackSource

from .archive import ProjectFile, ProjectFiles
from .program_files import named_by_program, python_files

# For each mirrored folder and build context, because `restore` holds these files in memory.
MAX_BYTES = 20 * 1024**2
# These folders have programs and settings that other tools would run.
NEVER_SAVED = frozenset({".git", ".venv", ".cloudlet"})


def collect(
    lab: config.LabConfig,
    root: Path,
    last: LastDeployment,
    recorded: Mapping[str, StackPaths] | None = None,
    ssh_keys: Iterable[Path] = (),
) -> ProjectFiles:
    """Reads the lab's files. A mistake in one must not prevent a backup, so it is only listed.
    ``recorded`` has the paths of the stacks in code, whose variables only the program knows. No
    file has the content of the lab's SSH key, or of the further ``ssh_keys`` of an own program."""
    collection = _Collection(root, [lab.ssh.private_key_file, *ssh_keys])
    modules = python_files(root) if lab.program_stacks else root.glob("*.py")
    collection.add([*sorted(modules), *filter(None, [lab.lock])])
    # A checkout's own project file would not work in another folder.
    if not is_checkout(root):
        collection.add(
            root / name
            for name in (PROJECT_FILE, ".gitignore", "requirements.txt", "pyproject.toml")
        )
    for stack in lab.all_stacks.values():
        if not stack.files:
            collection.left_out.append(f"the files of {stack.name}, which only your program knows")
            continue
        if recorded and stack.name in recorded:
            collection.add_stack(stack, recorded[stack.name])
        else:
            if stack.name in lab.program_stacks:
                collection.left_out.append(
                    f"any files of {stack.name} whose paths have a variable; `{hint('up')}` "
                    "records these paths for later backups"
                )
            collection.load_stack(stack, stack_files.source_of(lab, stack, root, last))
        folder = stack.files[0].parent
        if stack.compose and folder != root:
            collection.add(folder / name for name in (".env", ".gitignore"))
    collection.add_program([file for stack in lab.program_stacks.values() for file in stack.files])
    return collection.result()


class _Collection:
    def __init__(self, root: Path, ssh_keys: Sequence[Path]) -> None:
        self._root, self._ssh_keys = root, lab_keys.contents(ssh_keys)
        self._files: dict[str, ProjectFile] = {}
        self._whole: list[str] = []
        self._lists: dict[str, list[str]] = {}
        self._of_stacks: dict[str, list[str]] = {}
        self._skipped: list[str] = []
        self.left_out: list[str] = []

    def result(self) -> ProjectFiles:
        partial = [
            folder
            for folder in self._skipped
            if any(f.startswith(f"{folder}/") for f in self._files)
        ]
        return ProjectFiles(
            files=self._files,
            lists=self._lists,
            of_stacks=self._of_stacks,
            whole=tuple(self._whole),
            partial=tuple(folder for folder in partial if folder not in self._whole),
            left_out=tuple(map(one_line, dict.fromkeys(self.left_out))),
        )

    def add(self, paths: Iterable[Path], *, follows_links: bool = True) -> None:
        for path in paths:
            name = self._name(path)
            if name == ".":
                continue
            if barred := NEVER_SAVED.intersection(name.split("/")):
                self.left_out.append(f"files in {min(barred)}")
                continue
            try:
                # By content, because the key's path may be a link to a file of the project.
                if (file := _read(path, follows_links=follows_links)).content not in self._ssh_keys:
                    self._files[name] = file
            except FileNotFoundError:
                continue
            except OSError as error:
                self.left_out.append(f"{name}, which cannot be read: {error.strerror}")

    def skip(self, folder: Path) -> None:
        self._skipped.append(self._name(folder))

    def add_program(self, compose_files: Iterable[Path]) -> None:
        """Adds what an own program names. What else it reads is unknown, so the rest is listed."""
        for top in (named := named_by_program(self._root)):
            inside = (path for path in top.rglob("*") if "__pycache__" not in path.parts)
            candidates = [
                path for path in inside if NEVER_SAVED.isdisjoint(path.relative_to(top).parts)
            ]
            if self._name(top) not in {*self._files, *self._lists}:
                self._add_whole(top, sorted(candidates), "the lab's program names it")
        known = {
            *self._files,
            *(above for name in self._files for above in parents(name)),
            "backups",
        }
        folders = {path.parent for path in (*named, *compose_files)}
        beside = (path for folder in folders for path in folder.glob("*"))
        siblings = (path for path in beside if path.name not in {*NEVER_SAVED, "__pycache__"})
        if others := {self._name(path) for path in siblings if not path.match("Pulumi.*")} - known:
            self.left_out.append(f"{', '.join(sorted(others))}, which the lab's program may read")

    def load_stack(self, stack: config.StackConfig, source: StackSource) -> None:
        """Loads the stack to learn its paths, and adds them."""
        try:
            spec = source.load(builds=True)
        except (CloudletError, OSError) as error:
            first = str(error).partition("\n")[0]
            self.left_out.append(f"the folders of {stack.name}, which does not load: {first}")
            self._add_opened(source)
        else:
            self.add_stack(stack, StackPaths.of(source, spec))

    def _add_opened(self, source: StackSource) -> None:
        """Adds the files that the loader has read before it failed."""
        files = [*source.files, *sorted(source.folder.opened)]
        self.add(files)
        # A saved file may be in a mounted folder, whose other files `up` must not delete.
        for above in sorted({folder for file in files for folder in file.parents}):
            volume = f"{source.name}_{key_of(source.folder.path_of(above))}"
            if volume in source.last.folders or volume + RELEASE_SUFFIX in source.last.folders:
                self.skip(above)

    def add_stack(self, stack: config.StackConfig, paths: StackPaths) -> None:
        folders = self._of_stacks[stack.name] = []
        for mounted in paths.mounted:
            top = Path(os.path.normpath(from_root(self._root, mounted.path)))
            folders.append(self._name(top))
            try:
                self._add_mounted(top, mounted)
            except (CloudletError, OSError) as error:
                self.skip(top)
                self.left_out.append(f"{self._name(top)}, which cannot be read: {error}")
        for build in paths.builds:
            service = f"{stack.name}_{build.service}"
            try:
                folders.append(self._add_context(service, build, stack.files[0].parent))
            except (CloudletError, OSError) as error:
                self.left_out.append(f"the build context of {service}: {error}")
        files = [*stack.files, *(from_root(self._root, path) for path in paths.opened)]
        self.add(files)
        for file in filterfalse(os.path.exists, files):
            self.left_out.append(f"{self._name(file)}, which is missing on this computer")

    def _add_context(self, service: str, paths: BuildPaths, beside: Path) -> str:
        """Adds a build context, and returns its folder's name."""
        build = Build(context=paths.context, dockerfile=paths.dockerfile)
        context = build_context.find(build, beside)
        why = f"`up` needs this build context of {service}"
        if self._add_whole(context.folder, build_context.paths(context), why):
            self.add(filter(None, [context.dockerfile, context.ignore]))
        return self._name(context.folder)

    def _add_mounted(self, top: Path, mounted: MountedPath) -> None:
        if mounted.role is None:
            self.add([top])
            return
        why = f"the volume {mounted.volume} has its data"
        is_import = mounted.role == FolderRole.IMPORT
        inside = None if is_import else _sent_paths(top, mounted)
        if inside is None:
            self.skip(top)
            self.left_out.append(f"{self._name(top)} of this computer; {why}")
        elif not self._add_whole(top, inside, why):
            self.skip(top)
        if is_import and mounted.is_file:
            self._files[self._name(top)] = ProjectFile(mode=stat.S_IFREG | 0o644)

    def _add_whole(self, top: Path, inside: list[Path], why: str) -> bool:
        """Adds all of a folder or, if it is too large, only the list of its files."""
        files = (path for path in inside if path.is_symlink() or not path.is_dir())
        names = {os.path.relpath(file, top) for file in files}
        self._lists[self._name(top)] = sorted(names.union(self._lists.get(self._name(top), ())))
        size = top.stat().st_size + sum(path.lstat().st_size for path in inside)
        if size > MAX_BYTES:
            self.left_out.append(f"{self._name(top)}, which has {format_size(size)}; {why}")
            return False
        self._whole.append(self._name(top))
        self.add([top])
        self.add(inside, follows_links=False)
        return True

    def _name(self, path: Path) -> str:
        path = Path(os.path.normpath(path))
        is_inside = path.is_relative_to(self._root)
        return path.relative_to(self._root).as_posix() if is_inside else portable(path, self._root)


def _sent_paths(top: Path, mounted: MountedPath) -> list[Path] | None:
    """Returns the paths below ``top`` that `up` sends; ``None`` if this computer lacks them."""
    if mounted.is_file:
        return [] if top.is_file() else None
    if not top.is_dir() or (top / KEEP_FILE).exists():
        return None
    entries = listing.content(AppFolder(top, top), ".", mounted.left_out)
    return [top / name for name, _ in entries] or None


def _read(path: Path, *, follows_links: bool) -> ProjectFile:
    mode = path.stat(follow_symlinks=follows_links).st_mode
    if stat.S_ISLNK(mode):
        return ProjectFile(mode=mode, content=os.fsencode(path.readlink()))
    return ProjectFile(mode=mode, content=path.read_bytes() if stat.S_ISREG(mode) else b"")
