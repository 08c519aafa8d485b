"""The three kinds of number that put the copies of a volume in order.

Generation   stands in a file beside the data, and travels with each snapshot. It grows when a
             command gives the volume a new home or new contents. 0: the copy never served
Epoch        numbers the records of a protected stack. It grows when the phones change their roles
             by themselves, within one generation. 0: there is no record
Timestamp    seconds since 1970. 0: not measured

They are plain integers at run time, as the phones and the state store them. The type checker
refuses to assign one kind to another, and to compare two kinds with ``<`` or ``>``.
"""

from typing import TYPE_CHECKING, Self

if TYPE_CHECKING:
    # A NewType would inherit the comparisons of int, which accept every kind.
    class _Ordinal(int):
        def __add__(self, step: int, /) -> Self: ...
        def __sub__(self, step: int, /) -> Self: ...
        def __lt__(self, other: Self, /) -> bool: ...  # pyright: ignore[reportIncompatibleMethodOverride]
        def __le__(self, other: Self, /) -> bool: ...  # pyright: ignore[reportIncompatibleMethodOverride]
        def __gt__(self, other: Self, /) -> bool: ...  # pyright: ignore[reportIncompatibleMethodOverride]
        def __ge__(self, other: Self, /) -> bool: ...  # pyright: ignore[reportIncompatibleMethodOverride]

    class Generation(_Ordinal):
        """Orders the choices of commands."""

    class Epoch(_Ordinal):
        """Orders the records of a stack."""

    class Timestamp(_Ordinal):
        """Orders writes."""

else:
    Generation = Epoch = Timestamp = int

NO_GENERATION = Generation(0)
NO_EPOCH = Epoch(0)
NOT_MEASURED = Timestamp(0)


def begun_at(number: Generation | Epoch) -> Timestamp:
    """When a command began this generation, or the series of records with this epoch.

    A command starts both at the present time, so that they also grow across a `down`. The phones
    then count up by one, so the result may be late by a second for each of their changes.
    """
    return Timestamp(number)
