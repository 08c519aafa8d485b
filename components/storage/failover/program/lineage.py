"""The three kinds of number that order the copies of a volume.

Generation: stored in a file beside the data, and so in each snapshot. It increases when a command
gives the volume a new primary phone or new contents. 0 means that the copy was never used.

Epoch: the version of the record that names a stack's primary and standby phones. It increases when
the phones change roles automatically, within one generation. 0 means that there is no record.

Timestamp: Unix time. 0 means not measured.

At run time they are plain integers, as stored on the phones and by Pulumi. The type checker refuses
to assign one kind to another, and to compare two kinds with ``<`` or ``>``.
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
        """The version of a volume's data. It increases when a command gives the volume a new
        primary phone or new contents."""

    class Epoch(_Ordinal):
        """The version of the record that names a stack's primary and standby phones."""

    class Timestamp(_Ordinal):
        """The Unix time of a write."""

else:
    Generation = Epoch = Timestamp = int

NO_GENERATION = Generation(0)
NO_EPOCH = Epoch(0)
NOT_MEASURED = Timestamp(0)


def begun_at(number: Generation | Epoch) -> Timestamp:
    """Returns roughly when cloudlet set this version of a volume's data, or of the record that
    names a stack's primary and standby phones.

    A command sets such a version to the current Unix time, so it keeps growing even after a `down`.
    The phones then increment it by one, so the result may be late by a second for each increment.
    """
    return Timestamp(number)
