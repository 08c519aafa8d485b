"""Checks the arguments of components, for programs that no type checker has read."""

from typing import get_args


def check_choice(name: str, value: object, literal: object) -> None:
    """Raises ValueError unless the ``Literal`` has the value."""
    if value not in get_args(literal):
        raise ValueError(f"{name} is {value!r}; write {' or '.join(get_args(literal))}")


def check_type(name: str, value: object, wanted: type) -> None:
    """Raises ValueError for a different type. The message lacks the value, which may be secret."""
    if not isinstance(value, wanted):
        raise ValueError(f"{name} is a {type(value).__name__}; write a {wanted.__name__}")


def check_range(name: str, value: int, lowest: int, highest: int) -> None:
    """Raises ValueError unless the value is between the limits, which are included."""
    if not lowest <= value <= highest:
        raise ValueError(f"{name} is {value}; write {lowest} to {highest}")
