"""Decides whether a state knows the lab's last change. Pure.

A run that changes the lab leaves a stamp on the managers. The state has the stamp's id before the
phones do, so a killed run never makes its own state look old.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from typing import Any

# The input of the roll call with a state's revision, and the input of the swarm's end with its
# lineage.
REVISION, LINEAGE = "revision", "lineage"
# As a revision: somebody restored this state on purpose.
RESTORED = "restored"
# A state remembers the stamps of so many runs, because a phone that was off still has an older
# stamp.
_REMEMBERED = 20


@dataclass(frozen=True, kw_only=True)
class Stamp:
    """A run that changed the lab. ``time`` is in seconds since 1970, and is later than that of the
    stamp before. All runs since one first `up` without a state have the same ``lineage``."""

    time: int
    id: str
    lineage: str
    who: str

    def line(self) -> str:
        """The stamp as a phone keeps it."""
        return f"{self.time} {self.id} {self.lineage} {self.who}"

    @classmethod
    def parse(cls, line: str) -> Stamp | None:
        """``None`` if the line is empty or damaged, as after a power cut."""
        match line.split():
            case [time, id_, lineage, who] if time.isdecimal() and len(time) <= 10:
                return cls(time=int(time), id=id_, lineage=lineage, who=who)
            case _:
                return None

    @property
    def when(self) -> str:
        return f"{datetime.fromtimestamp(self.time, UTC):%Y-%m-%d %H:%M} UTC"


@dataclass(frozen=True, kw_only=True)
class Revision:
    """What a state knows: the id and time of the newest stamp that it has ``seen``, and the ids of
    its own last ``runs``."""

    lineage: str
    time: int = 0
    seen: str = ""
    runs: tuple[str, ...] = ()

    def to_inputs(self) -> dict[str, Any]:
        return {**asdict(self), "runs": list(self.runs)}

    @classmethod
    def from_inputs(cls, value: Mapping[str, Any]) -> Revision:
        return cls(
            lineage=value["lineage"],
            time=int(value["time"]),
            seen=value["seen"],
            runs=tuple(value["runs"]),
        )

    def unknown(self, stamps: Iterable[Stamp]) -> Stamp | None:
        """The lab's last change, if this state does not know it."""
        last = newest(stamps)
        if last is None or last.id in (self.seen, *self.runs) or last.time < self.time:
            return None
        return last

    def after(self, stamps: Iterable[Stamp], run: str) -> Revision:
        """The revision of the next run, which has accepted these stamps."""
        known = replace(self, runs=(*self.runs, run)[-_REMEMBERED:])
        last = newest(stamps)
        if last is None or last.time < self.time:
            return known
        return replace(known, time=last.time, seen=last.id)


def newest(stamps: Iterable[Stamp]) -> Stamp | None:
    """The last change. A phone that was off has an older stamp."""
    return max(stamps, key=lambda stamp: stamp.time, default=None)
