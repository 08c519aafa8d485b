"""Describes a stack's update, so that a later run can finish or undo it."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from enum import StrEnum

from .image_lock import Locked

# Pinned images by full service name. Each entry has its ``image`` field set.
Versions = Mapping[str, Locked]


class Stage(StrEnum):
    """The progress of a stack's update. Its journal and the image lock file store these values."""

    COPYING = "copying"
    TRYING = "trying"
    RESTORING = "restoring"
    RESTARTING = "restarting"
    DONE = "done"


@dataclass(frozen=True, kw_only=True)
class Update:
    """One change of a stack's images. Its timestamps appear in the names of the volumes' backups.

    The stack's journal has an unfinished update, and the image lock file the last one that
    `cloudlet update` has made.
    """

    stage: Stage
    began: int
    old: Versions
    new: Versions
    volumes: Sequence[str] = ()
    """The volumes that a rollback restores together with the old version."""
    copies: Mapping[str, str] = frozendict()
    """Maps each volume to the phone that has the copy of its old data."""
    undone: int = 0
    """When the rollback began."""
    set_aside: Mapping[str, str] = frozendict()
    """Maps each volume to the phone that keeps the new version's data after a rollback."""
    is_undo: bool = False
    """Whether the user has asked for the rollback."""
    is_downgrade: bool = False
    """Whether a new image is older than the data, so that it may need an earlier backup."""
    may_have_served: bool = False
    """Whether the new version has run for longer than the trial of one `up`."""
    is_unattended: bool = False
    """Whether nobody watched."""
    intact: Sequence[str] = ()
    """The volumes whose copy of the old data shares no files with them after a rollback."""
    serving: Sequence[str] = ()
    """The services that ran before the update, and so must keep running."""
    pages: Sequence[str] = ()
    """The URLs that responded before the update."""
    health_checked: Sequence[str] = ()
    """The services whose tasks Swarm kills if they are not healthy in time."""
    rebuilt: Mapping[str, int] = frozendict()
    """The services whose image is built again, each with its former ``StackLock.rebuilt``."""

    @property
    def build_times(self) -> Mapping[str, int]:
        """The values of ``StackLock.rebuilt`` that belong to :attr:`versions`."""
        is_old = self.stage in (Stage.COPYING, Stage.RESTARTING)
        return self.rebuilt if is_old else dict.fromkeys(self.rebuilt, self.began)

    @property
    def versions(self) -> Versions:
        """The image versions, old or new, that the stack may run at this stage of its update."""
        return self.old if self.stage in (Stage.COPYING, Stage.RESTARTING) else self.new

    @property
    def only_adds(self) -> bool:
        """Whether each service that gets a different image is new, and so has no old version."""
        return bool(self.changed) and self.old.keys().isdisjoint(self.changed)

    @property
    def changed(self) -> list[str]:
        """The services that get a different image."""
        return [name for name, version in self.new.items() if version != self.old.get(name)]
