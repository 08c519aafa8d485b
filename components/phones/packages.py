"""Parses what ``scripts/include/packages.sh`` reports of a phone's system. Does no I/O.

All ages are by the phone's clock, which has also made the times.
"""

from collections.abc import Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime
from typing import Final

_DAY: Final = 24 * 3600
# A phone checks once a day, so an older result means that its checks have stopped.
_CURRENT_DAYS: Final = 2


@dataclass(frozen=True, kw_only=True)
class Release:
    """A release of the phone's system. ``ends`` is its last day of support."""

    name: str
    ends: date
    days_left: int

    @property
    def has_ended(self) -> bool:
        return self.days_left < 0

    @staticmethod
    def parse(reported: Mapping[str, str]) -> Release | None:
        """Returns None if the release has no known end, as with edge or Debian."""
        try:
            name, ends = reported["release_name"], date.fromisoformat(reported["release_ends"])
        except KeyError, ValueError:
            return None
        today = datetime.fromtimestamp(float(reported["clock"]), UTC).date()
        return Release(name=name, ends=ends, days_left=(ends - today).days)


@dataclass(frozen=True, kw_only=True)
class PackageRecord:
    """The result of the daily checks. ``count`` updates were pending at the last one that
    succeeded, ``unchecked_days`` ago; the oldest has now waited for ``pending_days``. ``error`` is
    why the last check has failed, or empty."""

    count: int
    pending_days: int
    unchecked_days: int
    error: str = ""

    @property
    def current_count(self) -> int | None:
        """How many updates are pending today; None if that is unknown."""
        return None if self.error or self.unchecked_days >= _CURRENT_DAYS else self.count

    @staticmethod
    def parse(reported: Mapping[str, str]) -> PackageRecord | None:
        """Returns None if the phone has no readable record."""
        try:
            clock = reported["clock"]
            return PackageRecord(
                count=int(reported["packages_count"]),
                pending_days=_days(reported["packages_oldest"] or clock, clock),
                unchecked_days=_days(reported["packages_known"], clock),
                error=reported["packages_error"],
            )
        except KeyError, ValueError:
            return None


@dataclass(frozen=True, kw_only=True)
class Update:
    """A package that an upgrade changes, and for how many ``days`` the phone has known that.
    ``installed`` is empty for a new package, and ``available`` for one that gets removed."""

    name: str
    installed: str
    available: str
    days: int


def parse_updates(text: str, clock: str) -> list[Update]:
    """Parses the lines that ``check_packages`` prints, and ignores the ``name=value`` lines."""
    rows = (line.split() for line in text.splitlines() if "=" not in line)
    return [
        Update(
            name=name,
            installed=installed.strip("-"),
            available=available.strip("-"),
            days=_days(since, clock),
        )
        for since, name, installed, available in rows
    ]


def _days(since: str, clock: str) -> int:
    return max(0, int(float(clock) - float(since)) // _DAY)
