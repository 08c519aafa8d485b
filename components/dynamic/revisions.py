"""Detects a Pulumi state that is older than the lab's last change. No I/O.

A run that changes the lab writes a stamp (who and when) to the managers. It saves the stamp's id in
its Pulumi state before that, so a killed run never makes its own state appear outdated.
"""

from collections.abc import Iterable, Mapping
from dataclasses import asdict, dataclass, replace
from datetime import UTC, datetime
from typing import Any

# The inputs that store a Pulumi state's revision (in `RollCall`) and its lineage (in `SwarmEnd`).
REVISION, LINEAGE = "revision", "lineage"
# The value of REVISION in a Pulumi state that was deliberately restored from a backup.
RESTORED = "restored"
# A state keeps the ids of this many runs, because a phone that was off has an older stamp.
_MAX_RUNS = 20


@dataclass(frozen=True, kw_only=True)
class Stamp:
    """A line on the Swarm managers that says which Pulumi run last changed the lab.

    ``time`` is a Unix time, always later than the previous stamp's. ``lineage`` identifies the
    Pulumi state that the run used: each state gets a random id in its first `up`.
    """

    time: int
    id: str
    lineage: str
    who: str

    def line(self) -> str:
        return f"{self.time} {self.id} {self.lineage} {self.who}"

    @classmethod
    def parse(cls, line: str) -> Stamp | None:
        """Parses the output of :meth:`line`; ``None`` if empty or damaged, as by a power cut."""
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
    """Records which changes to the lab a Pulumi state includes. ``seen`` and ``time`` are the id
    and time of the newest stamp (record of a change) read from the phones. ``runs`` are the ids of
    the latest runs that used this state."""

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
        """Returns the lab's latest change in ``stamps`` if this Pulumi state lacks it, or None."""
        last = newest(stamps)
        if last is None or last.id in (self.seen, *self.runs) or last.time < self.time:
            return None
        return last

    def after(self, stamps: Iterable[Stamp], run: str) -> Revision:
        """Returns a copy that includes the run id ``run`` and the latest change in ``stamps``."""
        known = replace(self, runs=(*self.runs, run)[-_MAX_RUNS:])
        last = newest(stamps)
        if last is None or last.time < self.time:
            return known
        return replace(known, time=last.time, seen=last.id)


def newest(stamps: Iterable[Stamp]) -> Stamp | None:
    """Returns the newest record of who changed the lab. A phone that was off has an older one."""
    return max(stamps, key=lambda stamp: stamp.time, default=None)
