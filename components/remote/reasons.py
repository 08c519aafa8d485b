"""Explains why something did not answer."""

from __future__ import annotations


def reason(error: BaseException) -> str:
    """The text of an exception, or a text of ours if it has none, as for a time-out of a socket."""
    # urllib wraps the socket's error, and prints it as <urlopen error …>.
    if isinstance(inner := getattr(error, "reason", None), OSError):
        return reason(inner)
    if text := str(error).strip():
        return text
    return "no answer in time" if isinstance(error, TimeoutError) else type(error).__name__
