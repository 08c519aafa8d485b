"""The failover record, which names a stack's primary phone and standby phone."""

from typing import NamedTuple, Self

from .lineage import NO_EPOCH, Epoch

# The value of a role that no phone has.
NOBODY = "-"
# As the standby: failover is disabled, and the primary converts its volumes to plain volumes.
OFF = "_off"


class Record(NamedTuple):
    """Names a stack's primary (``home``) and standby phones. The record with the highest ``epoch``
    is the current one. ``spare`` is the former primary or standby; it has a snapshot, so it is the
    preferred next standby."""

    epoch: Epoch = NO_EPOCH
    home: str = NOBODY
    standby: str = NOBODY
    spare: str = NOBODY

    @classmethod
    def parse(cls, text: str) -> Self:
        epoch, *phones = text.split()
        return cls(Epoch(epoch), *phones)

    @property
    def text(self) -> str:
        """The record as the phones and Swarm store it: its epoch, then the three phones' names."""
        return f"{self.epoch} {self.home} {self.standby} {self.spare}"

    @property
    def has_standby(self) -> bool:
        return self.standby not in (NOBODY, OFF)

    @property
    def is_on(self) -> bool:
        return bool(self.epoch) and self.standby != OFF
