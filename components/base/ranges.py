"""The ranges of the numbers that both a lab's config file and a program's arguments can set.

A program may have a wider range, because released programs rely on it. The file's range also
refuses values that work, but are most likely mistakes. Durations are in nanoseconds.
"""

from dataclasses import dataclass
from typing import Final, NamedTuple

_SECOND: Final = 10**9
_HOUR: Final = 3600 * _SECOND


class Bounds(NamedTuple):
    """The lowest and the highest valid value."""

    lowest: int
    highest: int


@dataclass(frozen=True)
class Range:
    """A setting's bounds in a lab's file, and in a program if they are ``wider`` there."""

    in_file: Bounds
    wider: Bounds | None = None

    @property
    def in_program(self) -> Bounds:
        """The bounds of a component's argument."""
        return self.wider or self.in_file

    def durations(self) -> tuple[str, str]:
        """Returns the bounds of a duration as a lab's file spells them, such as ``1s``."""
        return _spell(self.in_file.lowest), _spell(self.in_file.highest)


def _spell(duration: int) -> str:
    return f"{duration // _SECOND}s" if duration % _HOUR else f"{duration // _HOUR}h"


CEILING: Final = Range(Bounds(50, 100), wider=Bounds(1, 100))
DRAIN_BELOW: Final = Range(Bounds(0, 30), wider=Bounds(0, 100))
DRAIN_ABOVE: Final = Range(Bounds(40, 100), wider=Bounds(1, 100))
LOG_FILES: Final = Range(Bounds(1, 100))
PORT: Final = Range(Bounds(1, 65535))
# The registry uses this port and the next two.
REGISTRY_PORT: Final = Range(Bounds(1024, 65533))
# Docker's own limits.
DATA_PATH_PORT: Final = Range(Bounds(1024, 49151))
# The mask must also be at least as long as the pool's prefix.
ADDRESS_POOL_MASK: Final = Range(Bounds(8, 29), wider=Bounds(0, 29))
HEARTBEAT: Final = Range(Bounds(_SECOND, _HOUR))
CERTIFICATE_EXPIRY: Final = Range(Bounds(_HOUR, 876_000 * _HOUR), wider=Bounds(_HOUR, 2**63 - 1))
