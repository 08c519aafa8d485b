"""The record of deployments: its entries, its stored form, and what it says of the lab. No I/O."""

import json
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import asdict, dataclass, field
from enum import StrEnum
from itertools import pairwise
from typing import Any, Final, Self

MAX_ENTRIES: Final = 100


class Result(StrEnum):
    """How a run has ended, or what it has done with one application."""

    DEPLOYED = "deployed"
    # As with `--target`, a part was left out.
    PARTIAL = "partial"
    # The lock file has put an earlier image in the place of one that the files name.
    ROLLED_BACK = "rolled back"
    REFUSED = "refused"
    FAILED = "failed"
    REMOVED = "removed"
    # The swarm of a backup has taken the place of the lab's.
    RESTORED = "restored"
    # Stored when a run begins, so it stays if the run is killed.
    UNFINISHED = "unfinished"


@dataclass(frozen=True, kw_only=True)
class Source:
    """The files of a run. ``commit`` is empty if git knows none."""

    commit: str = ""
    # It is empty if the recording command could not redact it.
    subject: str = field(default="", compare=False)
    uncommitted: bool = False

    @property
    def is_commit(self) -> bool:
        """Whether the files were exactly those of the commit."""
        return bool(self.commit) and not self.uncommitted

    def __str__(self) -> str:
        if not self.commit:
            return "files without a commit"
        return f"commit {self.commit[:8]}{' with uncommitted edits' * self.uncommitted}"


@dataclass(frozen=True, kw_only=True)
class ServiceChange:
    """A service that a run has begun to change, with its images. ``old`` is empty for a new
    service, and ``new`` for a removed one. Without ``service``, mounted files have changed."""

    application: str
    service: str = ""
    old: str = ""
    new: str = ""


@dataclass(frozen=True, kw_only=True)
class Deployment:
    """One run. ``time`` is a Unix time, always later than the previous run's. ``applications`` has
    those that the run has reached. ``held_back`` has, by application, the images that unattended
    runs do not try again. ``version`` grows each time that the entry is stored."""

    id: str
    admin: str
    source: Source
    result: Result
    time: int = 0
    version: int = 0
    changed: bool = False
    applications: Mapping[str, Result] = frozendict()
    changes: Sequence[ServiceChange] = ()
    held_back: Mapping[str, str] | None = None

    @property
    def is_listed(self) -> bool:
        """Whether the run has changed something or gone wrong. Another only confirms its commit."""
        return self.changed or self.result in (Result.REFUSED, Result.FAILED)

    @classmethod
    def from_json(cls, stored: Any) -> Self:
        held_back = stored["held_back"]
        return cls(
            id=str(stored["id"]),
            admin=str(stored["admin"]),
            source=Source(**stored["source"]),
            result=Result(stored["result"]),
            time=int(stored["time"]),
            version=int(stored["version"]),
            changed=bool(stored["changed"]),
            applications={name: Result(word) for name, word in stored["applications"].items()},
            changes=tuple(ServiceChange(**change) for change in stored["changes"]),
            held_back=None if held_back is None else dict(held_back),
        )


@dataclass(frozen=True)
class History:
    """A lab's runs, the oldest first. It has none if only older releases have deployed the lab."""

    runs: Sequence[Deployment] = ()

    @classmethod
    def parse(cls, text: str) -> Self:
        """Parses the output of :meth:`text`. Skips a line that is damaged, as by a power cut."""

        def runs() -> Iterator[Deployment]:
            for line in text.splitlines():
                with suppress(AttributeError, KeyError, OverflowError, TypeError, ValueError):
                    yield Deployment.from_json(json.loads(line))

        return cls(tuple(runs()))

    def text(self) -> str:
        return "\n".join(json.dumps(asdict(run), separators=(",", ":")) for run in self.runs)

    @classmethod
    def merged(cls, copies: Iterable[Self]) -> Self:
        """Joins the copies of several phones, and drops the entries that are no longer needed."""
        known = sorted((copy.runs for copy in copies if copy.runs), key=lambda runs: runs[-1].time)
        # An outdated copy may have missed the end of a run, whose entry was dropped since.
        found = [
            run
            for runs in known
            for run in runs
            if run.result is not Result.UNFINISHED or runs[-1].time == known[-1][-1].time
        ]
        newest = {run.id: run for run in sorted(found, key=lambda run: run.version)}
        return cls(_needed(sorted(newest.values(), key=lambda run: (run.time, run.id))))

    @property
    def last(self) -> Deployment | None:
        return self.runs[-1] if self.runs else None

    @property
    def running(self) -> Source | None:
        """The files that run wholly; None if the lab has parts of several."""
        whole: Source | None = None
        for run in self.runs:
            is_repeated = run.result is Result.PARTIAL and run.source.is_commit
            if run.result is Result.DEPLOYED:
                whole = run.source
            elif run.changed and not (is_repeated and run.source == whole):
                whole = None
        return whole

    @property
    def sources(self) -> dict[str, Source]:
        """By application, the files from which it was last deployed with success."""
        sources: dict[str, Source] = {}
        for run in self.runs:
            if run.result in (Result.DEPLOYED, Result.RESTORED):
                sources.clear()
            for name, result in run.applications.items():
                if result is Result.DEPLOYED:
                    sources[name] = run.source
                elif result is Result.REMOVED:
                    sources.pop(name, None)
        return dict(sorted(sources.items()))

    @property
    def held_back(self) -> Mapping[str, str] | None:
        """``held_back`` of the last run that has read the lock file."""
        return next((run.held_back for run in self.runs[::-1] if run.held_back is not None), None)


def _needed(runs: Sequence[Deployment]) -> tuple[Deployment, ...]:
    whole = max((at for at, run in enumerate(runs) if run.result is Result.DEPLOYED), default=0)
    kept = [run for at, run in enumerate(runs) if run.is_listed or at >= whole]
    # A follower may repeat a failing run each hour, for weeks.
    distinct = [
        run
        for run, later in pairwise(kept)
        if run.changed
        or (run.source, run.result, run.applications)
        != (later.source, later.result, later.applications)
    ]
    return (*distinct, *kept[-1:])[-MAX_ENTRIES:]
