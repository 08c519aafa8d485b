"""Gives the compose loader access to an application's folder on this computer."""

import errno
import os
import posixpath
import stat
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path

from components.base import user_files
from components.compose.folders.data_folders import FileContent
from components.compose.translation.disk import DiskEntry
from components.config.paths import portable
from components.project import run_options, submodules

from . import checksums, git_files, secret_rules


class AppFolder:
    """Reads local files for the compose loader. Error messages show paths relative to ``root``."""

    def __init__(self, folder: Path, root: Path) -> None:
        self._folder, self._root = folder, root
        self.opened: set[Path] = set()
        """The files that :meth:`read` was asked for."""

    def path_of(self, file: Path) -> str:
        return Path(os.path.relpath(file, self._folder)).as_posix()

    def shown(self, path: str) -> str:
        return portable(Path(os.path.normpath(self._folder / path)), self._root)

    def absolute(self, path: str) -> str:
        return os.path.abspath(self._at(path))  # noqa: PTH100  resolve() would follow a link

    def read(self, path: str) -> bytes:
        self.opened.add(self._at(path))
        try:
            return user_files.read_bytes(self._at(path))
        except FileNotFoundError:
            if why := submodules.why_absent(self._at(path)):
                raise submodules.NotCheckedOutError(errno.ENOENT, why) from None
            raise

    def read_mounted(self, path: str) -> bytes:
        return self._at(path).read_bytes()

    def read_start(self, path: str, size: int) -> bytes:
        with self._at(path).open("rb") as stream:
            return stream.read(size)

    def contents(self, volume: str, files: Iterable[DiskEntry]) -> dict[str, FileContent]:
        cache = self._root / ".cloudlet" / "checksums" / f"{volume}.json"
        return checksums.contents({file.path: self._folder / file.path for file in files}, cache)

    def tracked(self, path: str) -> frozenset[str]:
        return git_files.tracked(self._original(path))

    def ignored(self, path: str) -> frozenset[str]:
        return git_files.ignored(self._original(path))

    def ignored_as_secret(self, path: str, names: Iterable[str]) -> set[str]:
        return secret_rules.ignored(self._original(path), names)

    def is_template(self, path: str) -> bool:  # noqa: ARG002  for subclasses
        return False

    def is_ignored(self, path: str) -> bool:
        return bool(git_files.is_ignored(self._original(path)))

    def committed(self, path: str) -> set[tuple[str, str]]:
        return git_files.committed(self._original(path))

    def empty_submodules(self, path: str) -> list[str]:
        return [self.path_of(folder) for folder in submodules.empty_around(self._at(path))]

    def look(self, path: str) -> DiskEntry | None:
        try:
            entry = self._entry(path, self._at(path).stat())
        except FileNotFoundError:
            return None
        if entry is None:
            raise OSError(errno.EINVAL, "it is neither a file nor a folder")
        return entry

    def walk(self, path: str, skip: Callable[[str], bool]) -> Iterator[DiskEntry]:
        return self._walk(path, skip, depth=0)

    def _walk(self, path: str, skip: Callable[[str], bool], depth: int) -> Iterator[DiskEntry]:
        user_files.check_folder_depth(self._at(path), depth)
        with os.scandir(self._at(path)) as listing:
            files = sorted(listing, key=lambda file: file.name)
        for file in files:
            inner = posixpath.normpath(f"{path}/{file.name}")
            if skip(inner):
                continue
            follows = file.is_symlink() and self._stands_for_original(inner)
            if entry := self._entry(inner, file.stat(follow_symlinks=follows)):
                yield entry
                if entry.kind == "folder":
                    yield from self._walk(inner, skip, depth + 1)

    def _at(self, path: str) -> Path:
        if "\0" in path:
            raise OSError(errno.EINVAL, "the path contains a NUL character")
        return self._folder / path

    def _original(self, path: str) -> Path:
        """Returns the path in the repository, of which a preview may read a copy without git."""
        return Path(self.absolute(path).removeprefix(run_options.current().copy_root))

    def _stands_for_original(self, link: str) -> bool:
        """Returns whether a preview's copy has this link in place of a folder that git ignores."""
        original = self._original(link)
        return self._at(link).readlink() == original and not original.is_symlink()

    def _entry(self, path: str, status: os.stat_result) -> DiskEntry | None:
        mode = status.st_mode
        is_own, is_roots = status.st_uid == os.getuid(), status.st_uid == 0
        if stat.S_ISREG(mode):
            return DiskEntry(
                path=path,
                kind="file",
                size=status.st_size,
                executable=bool(mode & stat.S_IXUSR),
                mode=mode & 0o777,
                foreign_owner=0 if is_own else status.st_uid,
                is_own=is_own,
                is_roots=is_roots,
            )
        if stat.S_ISLNK(mode):
            return DiskEntry(path=path, kind="link", link=str(self._at(path).readlink()))
        if not stat.S_ISDIR(mode):
            return None
        return DiskEntry(
            path=path, kind="folder", mode=mode & 0o777, is_own=is_own, is_roots=is_roots
        )
