"""Reads and writes durations, sizes and numbers of CPUs as Docker does.

The functions raise :class:`ValueError`. Its text says what to write, and never repeats the value.
"""

import re
from fractions import Fraction
from typing import Any, cast

MICROSECOND = 1_000
MILLISECOND = 1_000_000
SECOND = 1_000_000_000
_MINUTE = 60 * SECOND
_HOUR = 60 * _MINUTE
_MAX_INT64 = 2**63 - 1
# Longer than any 64-bit number, and shorter than Python's limit for converting integers.
_MAX_LENGTH = 100

_UNITS = {
    "ns": 1,
    "us": MICROSECOND,
    "µs": MICROSECOND,  # U+00B5, the micro sign
    "μs": MICROSECOND,  # U+03BC, the Greek letter
    "ms": MILLISECOND,
    "s": SECOND,
    "m": _MINUTE,
    "h": _HOUR,
}
# Compose knows these, too, but Docker does not.
_DAYS = {"d": 24 * _HOUR, "w": 7 * 24 * _HOUR}
_NO_DURATION = "not a duration; write a number with a unit, such as 30s, 1m30s or 24h"
_PART = re.compile(r"(\d+\.?\d*|\.\d+)(ns|us|µs|μs|ms|s|m|h|d|w)", re.ASCII)
_SIZE = re.compile(r"(\d+\.?\d*|\.\d+)\s?([kmgtp]?i?b?)", re.ASCII | re.IGNORECASE)
_CPUS = re.compile(r"\d+\.?\d*|\.\d+|\d+/[1-9]\d*", re.ASCII)


def parse_duration(text: str, *, days: bool = False) -> int:
    """Reads a Go duration such as ``1m30s``, ``1.5s`` or ``0``; returns nanoseconds. With ``days``,
    it also takes ``1d`` and ``1w``."""
    units = _UNITS | _DAYS if days else _UNITS
    if text == "0":
        return 0
    if len(text) > _MAX_LENGTH:
        raise ValueError(_NO_DURATION)
    total = Fraction(0)
    position = 0
    while position < len(text) and (part := _PART.match(text, position)) and part[2] in units:
        total += Fraction(part[1]) * units[part[2]]
        position = part.end()
    if not text or position < len(text) or total > _MAX_INT64:
        raise ValueError(_NO_DURATION)
    return int(total)


def parse_size(text: str) -> int:
    """Parses a size such as ``64m`` or ``1.5GB`` into bytes. Units are powers of 1024."""
    match = _SIZE.fullmatch(text) if len(text) <= _MAX_LENGTH else None
    letters = match[2].lower() if match else ""
    if not match or letters in ("i", "ib") or letters.endswith("i"):
        raise ValueError("not a size; write a number with a unit, such as 64M or 1G")
    power = " kmgtp".find(letters[0]) if letters and letters[0] != "b" else 0
    size = int(Fraction(match[1]) * 1024**power)
    if size > _MAX_INT64:
        raise ValueError("larger than Docker can count; write a smaller size, such as 1G")
    return size


def parse_cpus(text: str) -> int:
    """Reads a number of CPUs such as ``0.5``; returns it in billionths of a CPU (NanoCPUs)."""
    if len(text) > _MAX_LENGTH or not _CPUS.fullmatch(text):
        raise ValueError('not a number of CPUs; write a decimal number, such as "0.5"')
    nano = Fraction(text) * 10**9
    if nano.denominator != 1 or nano > _MAX_INT64:
        raise ValueError('too precise for Docker; write at most nine decimals, such as "0.5"')
    return int(nano)


def format_exact_duration(nanoseconds: int) -> str:
    """Formats nanoseconds as a Go duration without rounding, such as ``1m30s``."""
    text = ""
    for unit in ("h", "m", "s", "ms", "us", "ns"):
        count, nanoseconds = divmod(nanoseconds, _UNITS[unit])
        text += f"{count}{unit}" if count else ""
    return text or "0s"


def format_exact_size(size: int) -> str:
    """Formats a number of bytes in Docker's notation without rounding, such as ``160M``."""
    for power, unit in ((3, "G"), (2, "M"), (1, "K")):
        if size and size % 1024**power == 0:
            return f"{size // 1024**power}{unit}"
    return str(size)


def whole_numbers(value: Any) -> Any:
    """Turns whole floats into integers. Pulumi makes every number a float, and Docker refuses some
    of them."""
    if isinstance(value, dict):
        return {key: whole_numbers(item) for key, item in cast("dict[str, Any]", value).items()}
    if isinstance(value, list):
        return [whole_numbers(item) for item in cast("list[Any]", value)]
    return int(value) if isinstance(value, float) and value.is_integer() else value
