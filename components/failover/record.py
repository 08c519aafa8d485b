"""Who is the home of a protected stack, and who its standby."""

from typing import NamedTuple, Self

from .lineage import NO_EPOCH, Epoch

# In the place of a phone: there is none.
NOBODY = "-"
# In the place of the standby: failover is switched off, and the home makes the volumes plain again.
OFF = "_off"


class Record(NamedTuple):
    """The roles in a protected stack. The record with the highest ``epoch`` counts. The ``spare``
    is the former home or standby. It has a snapshot, so it is the first choice for a standby."""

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
        """As the phones and Swarm store it."""
        return f"{self.epoch} {self.home} {self.standby} {self.spare}"

    @property
    def has_standby(self) -> bool:
        return self.standby not in (NOBODY, OFF)

    @property
    def is_on(self) -> bool:
        return bool(self.epoch) and self.standby != OFF
