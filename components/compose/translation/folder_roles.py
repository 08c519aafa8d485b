"""Plans whether each mounted folder is imported, mirrored or released. Does no I/O."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field

from components.compose.data_folders import FolderRole, KnownFolder

from . import folder_kinds as kinds

# Two tasks often share a folder because one writes what the other reads.
_MANY_TASKS = 3


@dataclass(frozen=True, kw_only=True)
class FolderFacts:
    """What decides a folder's role. ``chosen`` comes from the compose file."""

    chosen: FolderRole | None = None
    known: KnownFolder = field(default_factory=KnownFolder)
    has_files: bool = True
    is_written: bool = True
    fits: bool = True
    """The files fit into a Swarm config, and are not those of a running database."""
    has_database: bool = False
    """It has a database server's files, or a SQLite journal."""
    has_live_data: bool = False
    """A service seems to have written it: it has a SQLite file, or another user's files."""
    is_code: bool = False
    """It is a service's build context."""
    files: frozenset[str] = frozenset()
    """Its first files, without folders."""
    tracked: Callable[[], Collection[str]] = frozenset[str]
    is_ignored: Callable[[], bool] = bool
    """These two ask git, which only a guess needs."""
    is_named_data: bool = False
    invites_writes: bool = False
    """A mount has ``:rw``, or the folder's content suggests that a service writes there."""
    has_setup: bool = False
    """A one-time service may write there, as one does that generates the others' settings."""
    tasks: int = 1
    """The number of tasks that mount it."""

    @property
    def is_tracked(self) -> bool:
        return 2 * len(self.files.intersection(self.tracked())) > len(self.files)

    @property
    def is_media(self) -> bool:
        """Whether it is mostly media that git lacks, so that a phone may have the only copy."""
        found = kinds.media(self.files)
        return bool(found) and 2 * len(found.difference(self.tracked())) > len(self.files)

    @property
    def is_only_read(self) -> bool:
        """Whether it has code or settings, and nothing suggests that a service writes there."""
        is_data = self.has_live_data or self.is_named_data or self.invites_writes
        is_generated = self.has_setup and not kinds.has_program(self.files)
        return not (is_data or is_generated) and kinds.is_source(self.files)


def choose_roles(
    folders: Mapping[str, FolderFacts], *, imports_more: bool = False
) -> dict[str, FolderRole | None]:
    """Returns the role of each folder of one stack. Only a folder without a role gets a guess.

    If the stack imports anything (``imports_more``: a named volume), its small folders with live
    data are imported too, because a config would lose the files' owners.
    """
    settled = {path: it.chosen or it.known.role for path, it in folders.items()}
    roles = {path: settled[path] or _guess(it) for path, it in folders.items()}
    if imports_more or FolderRole.IMPORT in roles.values():
        for path, it in folders.items():
            if not settled[path] and it.is_written and it.fits and it.has_live_data:
                roles[path] = FolderRole.IMPORT
    return roles


def _guess(folder: FolderFacts) -> FolderRole | None:
    if not folder.has_files:
        return None
    if folder.fits:
        return FolderRole.MIRROR
    is_data = folder.has_database or (folder.is_written and has_data(folder))
    # Releases that recorded no role imported each folder that did not fit.
    return FolderRole.IMPORT if is_data or folder.known.is_inferred else FolderRole.MIRROR


def has_data(folder: FolderFacts) -> bool | None:
    """Returns whether a large, writable folder is data; ``None`` if nothing shows what it is."""
    if folder.is_code:
        return False
    if folder.has_live_data:
        return True
    if folder.is_tracked or (kinds.is_source(folder.files) and not folder.is_named_data):
        return False
    if folder.is_named_data or folder.is_ignored():
        return True
    return None if kinds.has_code(folder.files) else folder.is_media or None


def suits_release(folder: FolderFacts, stack: Collection[FolderFacts]) -> bool:
    """Returns whether a folder that is not imported belongs to its services' release.

    Files for clusters often omit ``:ro``. If many tasks share code or settings, they and the
    stack's programs count as read-only, or the whole stack would run on one phone.
    """
    known = folder.known
    if folder.chosen:
        return folder.chosen is FolderRole.RELEASE
    if known.role is FolderRole.RELEASE:
        return known.is_written or not folder.is_written
    if not folder.has_files or folder.has_database:
        return False
    if known.role and (folder.is_written or not known.is_complete):
        return False
    if folder.is_written:
        is_cluster = any(it.is_only_read and it.tasks >= _MANY_TASKS for it in stack)
        is_part = folder.tasks >= _MANY_TASKS or kinds.has_program(folder.files)
        return is_cluster and is_part and folder.is_only_read and known == KnownFolder()
    if folder.is_named_data and not (kinds.is_source(folder.files) or folder.is_tracked):
        return False
    return not folder.is_media and (
        folder.fits or kinds.has_program(folder.files) or folder.is_tracked
    )
