"""The data types of the live progress display for Pulumi commands."""

from dataclasses import dataclass
from enum import Enum, IntEnum, auto


class RowKind(IntEnum):
    """The kinds of rows in the progress display, in their order from top to bottom."""

    PHONE = auto()
    LAB = auto()
    STACK = auto()


class RowState(Enum):
    """The status that a row of the progress display shows."""

    WAITING = auto()
    WORKING = auto()
    DONE = auto()
    # The row needs the user's attention, but nothing has failed.
    NOTICE = auto()
    FAILED = auto()


class Ending(Enum):
    """The outcome of a Pulumi run."""

    SUCCEEDED = auto()
    FAILED = auto()
    INTERRUPTED = auto()
    QUESTION = auto()
    # A refresh could not read everything, and an `up` follows.
    INCOMPLETE = auto()
    # An `up` could not delete objects that are already gone. A refresh and another `up` follow.
    OUTDATED = auto()


@dataclass(frozen=True, kw_only=True)
class DisplayLine:
    """A progress row, or ``count`` merged rows. ``seconds`` is None if no Pulumi step has run."""

    part: RowKind
    name: str
    state: RowState
    text: str
    seconds: float | None = None
    count: int = 1


@dataclass(frozen=True, kw_only=True)
class Message:
    """A message that stays above the progress rows. ``severity`` is warning, error or empty."""

    text: str
    severity: str = ""
