"""What a worker thread of `adopt --all` shares with the main thread about its phone."""

from collections.abc import Mapping
from concurrent.futures import Future
from dataclasses import dataclass, field

from components.base.polling import Deadline

from .cabled_phone import Adopted, CabledPhone
from .cables import Cable

# Pulumi needs about a second for each write of the lab config, so writes are batched this long.
COLLECT_SECONDS = 3.0


@dataclass(frozen=True, kw_only=True)
class PendingWrite:
    """Settings, by Pulumi config path, that wait for the main thread to write the lab config."""

    values: Mapping[str, str]
    deadline: Deadline = field(default_factory=lambda: Deadline(COLLECT_SECONDS))
    written: Future[None] = field(default_factory=Future[None])


@dataclass(kw_only=True)
class Adoption:
    """The progress of one phone's setup. A worker thread updates it, except for ``pulled``."""

    cable: Cable
    phone: CabledPhone
    fixed: str | None
    step: str = "starting"
    entry: PendingWrite | None = None
    adopted: Adopted | None = None
    notes: list[str] = field(default_factory=list[str])
    problem: str = ""
    ended: bool = False
    pulled: bool = False

    @property
    def name(self) -> str:
        return self.phone.host.name

    @property
    def address(self) -> str:
        return self.adopted.address if self.adopted else ""

    @property
    def status(self) -> str:
        if self.pulled or (self.ended and not self.address):
            return "failed"
        return f"adopted, {self.address}" if self.ended else self.step
