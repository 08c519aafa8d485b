"""Who is the home of a protected stack, and who its standby."""

from typing import NamedTuple, Self

# In the place of a phone in a record: there is none; and the volumes are to be plain again.
NOBODY, OFF = "-", "_off"


class Record(NamedTuple):
    """The roles in a protected stack. The record with the highest ``epoch`` counts. The ``spare``
    has left the pair last."""

    epoch: int = 0
    home: str = NOBODY
    standby: str = NOBODY
    spare: str = NOBODY

    @classmethod
    def parse(cls, text: str) -> Self:
        epoch, *phones = text.split()
        return cls(int(epoch), *phones)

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
