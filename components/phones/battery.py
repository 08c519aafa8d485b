"""Defines battery limits, and the states of a phone's charge limit. Does no I/O."""

from dataclasses import dataclass
from enum import StrEnum

FULL = 100
# In °C. A temperature limit this high is never reached.
HOTTEST = 100


class LimitState(StrEnum):
    """What a phone with a battery reports about its charge limit."""

    NO_SWITCH = "no-switch"
    # The phone has a switch, but limit_charging.sh does not run. That program reports the others.
    OFF = "off"
    UNTESTED = "untested"
    PROVEN = "proven"
    NO_EFFECT = "no-effect"
    NO_RESUME = "no-resume"
    WEAK = "weak"
    UNKNOWN_CHARGE = "unknown-charge"
    NOT_CHARGING = "not-charging"
    UNSAVED = "unsaved"


@dataclass(frozen=True, kw_only=True)
class ChargeLimit:
    """A phone's charge limit. ``ceiling`` is the percentage that the phone tries to keep."""

    state: LimitState
    ceiling: int = FULL

    @property
    def enforced(self) -> int | None:
        """The percentage at which the phone is known to stop charging."""
        return self.ceiling if self.state is LimitState.PROVEN else None


def parse_limit(line: str) -> ChargeLimit | None:
    """Parses a line such as ``80 proven``. Returns ``None`` for anything else."""
    ceiling, _, state = line.partition(" ")
    if not ceiling.isdecimal() or state not in LimitState:
        return None
    return ChargeLimit(state=LimitState(state), ceiling=int(ceiling))


def drains(below: int, above: int) -> bool:
    """Returns whether a minimum charge or a maximum temperature is set for draining the node."""
    return below > 0 or above < HOTTEST
