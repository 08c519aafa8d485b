"""Plans whether a mounted folder is imported, mirrored or released. Does no I/O.

``docs/guides/mounted-folders.md`` has the same five rules, in the same order.
"""

from collections.abc import Callable, Collection
from dataclasses import dataclass, field

from components.compose.translation.disk import GitError

from . import folder_kinds as kinds
from .data_folders import FolderRole, KnownFolder


@dataclass(frozen=True, kw_only=True)
class FolderFacts:
    """What decides a folder's role. ``chosen`` comes from the compose file."""

    chosen: FolderRole | None = None
    known: KnownFolder = field(default_factory=KnownFolder)
    has_files: bool = True
    is_file: bool = False
    is_written: bool = True
    """A mount lacks ``:ro``."""
    fits: bool = True
    """The files fit into a Swarm config, and are not those of a running database."""
    has_large_bytecode: bool = False
    """The files fit only without Python's bytecode. Known only if the role is inferred."""
    has_database: bool = False
    """It has a database server's files, or a SQLite journal."""
    has_sqlite: bool = False
    has_foreign_files: bool = False
    """A file belongs to another user, as do those that a container has written."""
    is_named_data: bool = False
    is_code: bool = False
    """It is a service's build context, or has a template's settings."""
    files: frozenset[str] = frozenset()
    """Its first files, without folders."""
    tracked: Callable[[], Collection[str]] = frozenset[str]
    ignored: Callable[[], Collection[str]] = frozenset[str]
    """The files that git tracks and ignores. Asking git takes time, so these are functions.
    They raise GitError, and so does each rule that needs them for a role."""
    secrets: Callable[[], Collection[str]] = frozenset[str]
    """The files that `add` has made git ignore. They are not among the ``ignored`` ones."""

    @property
    def is_new(self) -> bool:
        """Whether it has neither a written nor a deployed role."""
        return not (self.chosen or self.known.role)


def choose_role(folder: FolderFacts) -> FolderRole | None:
    """Returns the folder's role; ``None`` for a new folder without files. Only packing shows
    whether a release fits, so ``releases.py`` may still leave it to a mirror."""
    if folder.chosen:
        return folder.chosen
    if role := _deployed_role(folder):
        return role
    if not folder.has_files:
        return None
    if _has_data(folder):
        return FolderRole.MIRROR if _has_code(folder) else FolderRole.IMPORT
    if not (folder.is_written or folder.is_file or _has_ignored_files(folder)):
        return FolderRole.RELEASE
    return FolderRole.MIRROR


def needs_written_role(folder: FolderFacts) -> bool:
    """Returns whether no role is safe. An import would freeze the folder's code, and a mirror may
    put a journal or a part of a database beside the phone's own."""
    if folder.chosen or _deployed_role(folder):
        return False
    return folder.has_database and _has_code(folder)


def may_be_data(folder: FolderFacts) -> bool:
    """Returns whether a new, large mirror shows neither code nor data."""
    if not folder.is_new or folder.fits or not folder.is_written:
        return False
    if kinds.is_mostly_source(folder.files):
        return False
    try:
        return not (_has_data(folder) or _has_code(folder))
    except GitError:
        # The role is certain. git could only have removed the doubt.
        return True


def _deployed_role(folder: FolderFacts) -> FolderRole | None:
    known = folder.known
    if known.role or not (known.is_inferred and folder.has_files):
        return known.role
    # The versions of cloudlet that recorded no role imported each folder that did not fit.
    if not folder.fits or folder.has_large_bytecode:
        return FolderRole.IMPORT
    return FolderRole.MIRROR if known.mark else None


def _has_data(folder: FolderFacts) -> bool:
    if folder.has_database:
        return True
    if not folder.is_written or (folder.is_file and folder.fits):
        return False
    if folder.has_sqlite or folder.has_foreign_files:
        return True
    # A clone has only these files of a data folder, and must not use up its one import.
    if all(map(kinds.is_placeholder, folder.files)):
        return False
    if folder.is_named_data:
        return _is_ignored(folder) or not kinds.is_mostly_source(folder.files)
    return not any(map(kinds.is_source, folder.files)) and _is_ignored(folder)


def _has_code(folder: FolderFacts) -> bool:
    if folder.is_code:
        return True
    # No list of endings knows every language, so whatever git tracks counts.
    if not all(kinds.is_placeholder(name) or kinds.is_database(name) for name in folder.tracked()):
        return True
    # Applications keep plugins and hooks among their data.
    if folder.is_named_data or folder.has_foreign_files:
        return False
    return any(kinds.is_program(name) and name not in folder.ignored() for name in folder.files)


def _is_ignored(folder: FolderFacts) -> bool:
    names = [name for name in folder.files if not kinds.is_placeholder(name)]
    return all(name in folder.ignored() for name in names)


def _has_ignored_files(folder: FolderFacts) -> bool:
    return any(name in folder.ignored() and not kinds.is_cache(name) for name in folder.files)
