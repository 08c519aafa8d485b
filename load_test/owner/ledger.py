"""Checks that no acknowledged database write is lost from the database or its volumes. No I/O."""

import time
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, field
from itertools import combinations, pairwise
from typing import NamedTuple

NANO = 10**9
# The timers of components/storage/failover/program/state.py, in ticks.
PERIOD, LEASE = 6, 8
# The manual's limit for a transfer does not shrink with the tick.
TRANSFER_SECONDS = 30
LIVE, SNAPSHOT, VOLUME = "live", "snapshot", "volume"
_PROMISED = "within the promise"


class Write(NamedTuple):
    """An acknowledged database write. Its id, ``number``, is the Unix time of the request in
    nanoseconds, and ``answered`` is that of the response. The id ``server`` changes with each start
    of PostgreSQL, and the id ``database`` with each start on an empty volume."""

    number: int
    answered: int
    server: str
    database: str


class DataCopy(NamedTuple):
    """A folder with a database's files. ``machine`` is the simulator's name for its phone."""

    machine: str
    volume: str
    kind: str
    writes: frozenset[int]

    @property
    def stack(self) -> str:
        return self.volume.partition("_")[0]

    @property
    def is_set_aside(self) -> bool:
        return ".moved-" in self.volume


class Allowance(NamedTuple):
    """A time range (Unix times) in which writes may be lost, except for the writes in ``keeps``."""

    reason: str
    since: float
    until: float
    keeps: Set[int] = frozenset()

    def covers(self, number: int) -> bool:
        return self.since <= number / NANO <= self.until and number not in self.keeps


def promise(fault: float, tick: int) -> Allowance:
    """Returns the time range in which a failover may lose writes: from shortly before the Unix time
    ``fault`` until the old primary phone must have stopped accepting writes."""
    since = fault - PERIOD * tick - TRANSFER_SECONDS
    return Allowance(_PROMISED, since, fault + LEASE * tick)


def writes_of(copies: Iterable[DataCopy]) -> set[int]:
    """Returns all database writes that at least one of these copies of a volume contains."""
    return set[int]().union(*(copy.writes for copy in copies))


@dataclass
class Ledger:
    """The history of the writes to one stack's database. The client appends them to ``writes``.

    ``given_up`` has the writes whose last copy was deleted by the user or was on a lost disk.
    ``empty_starts`` counts how often the user agreed to start on an empty volume. ``allowances``
    are the periods in which writes may be lost. :meth:`verdict` resets these three fields.
    """

    stack: str
    writes: list[Write] = field(default_factory=list[Write])
    allowances: list[Allowance] = field(default_factory=list[Allowance])
    given_up: set[int] = field(default_factory=set[int])
    empty_starts: int = 0
    _judged: int = 0
    _served: set[int] = field(default_factory=set[int])
    _kept: set[int] = field(default_factory=set[int])

    def give_up_all_but(self, staying: Set[int], until: float) -> None:
        self.given_up |= {
            write.number for write in self.writes if write.number / NANO <= until
        } - staying

    def verdict(
        self, count: int, served: Set[int], copies: Collection[DataCopy]
    ) -> tuple[list[str], Counter[str]]:
        """Checks the first ``count`` writes. Returns the data safety violations, and the number of
        permitted losses for each reason. These writes must have been acknowledged before the caller
        read the database's rows (``served``) and the ``copies`` of its volume."""
        writes = self.writes[:count]
        new = {write.number for write in writes[self._judged :]}
        allowed, lost = Counter[str](), set[int]()
        for number in (self._served | new) - served:
            if reason := next(
                (allowance.reason for allowance in self.allowances if allowance.covers(number)), ""
            ):
                allowed[reason] += 1
            else:
                lost.add(number)
        # A backup may come between a commit and its line in the journal, which `copies` are from.
        kept = writes_of(copies) | served
        problems = list(two_writers(writes))
        if lost:
            problems.append(f"the database lacks {_described(lost)}, and nobody confirmed that")
        if vanished := (self._kept | new) - kept - self.given_up:
            problems.append(f"the last copy of {_described(vanished)} has vanished")
        if self._unexplained_starts(writes) > self.empty_starts:
            problems.append("the database started empty, and nobody asked for that")
        known = {write.number for write in writes}
        self._judged, self._served, self._kept = count, known & served, known & kept
        self.allowances, self.given_up, self.empty_starts = [], set(), 0
        return [f"{self.stack}: {problem}" for problem in problems], allowed

    def _unexplained_starts(self, writes: Sequence[Write]) -> int:
        """Counts how often the database started with an empty volume since the last check, except
        where a failover lost a database so new that the standby had no snapshot of it yet."""
        firsts = {write.database: write.number for write in reversed(writes)}
        known = {write.database for write in writes[: self._judged]}
        promises = [allowance for allowance in self.allowances if allowance.reason == _PROMISED]
        return sum(
            new not in known and not any(promise.covers(firsts[old]) for promise in promises)
            for old, new in pairwise(sorted(firsts, key=firsts.__getitem__))
        )


def two_writers(writes: Sequence[Write]) -> Iterator[str]:
    """Yields an error for each pair of database servers that accepted writes at the same time."""
    first, last = dict[str, int](), dict[str, int]()
    for write in writes:
        first[write.server] = min(first.get(write.server, write.answered), write.answered)
        last[write.server] = max(last.get(write.server, write.number), write.number)
    for one, other in combinations(first, 2):
        if last[one] > first[other] and last[other] > first[one]:
            span = _span(max(first[one], first[other]), min(last[one], last[other]))
            yield f"two servers acknowledged writes {span}"


def hidden(copies: Iterable[tuple[str, DataCopy]], listing: str) -> list[str]:
    """Returns an error for each volume copy that ``listing``, the output of `cloudlet volumes`,
    omits. A volume with failover needs only one row per phone, however many snapshots it has."""
    rows = Counter(tuple(line.split()[:2]) for line in listing.splitlines())
    places = {(copy.volume, phone, copy.kind == VOLUME) for phone, copy in copies}
    needed = Counter((volume, phone) for volume, phone, _ in places)
    return [
        f"`volumes` hides a copy of {volume} on {phone}"
        for (volume, phone), count in sorted(needed.items())
        if rows[volume, phone] < count
    ]


def _described(numbers: Collection[int]) -> str:
    return f"{len(numbers)} acknowledged writes {_span(min(numbers), max(numbers))}"


def _span(first: int, last: int) -> str:
    since, until = (time.strftime("%T", time.localtime(moment / NANO)) for moment in (first, last))
    return f"from {since} to {until}"
