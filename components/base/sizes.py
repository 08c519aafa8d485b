"""Formats sizes for messages."""

lazy from rich.filesize import decimal


def format_size(count: int) -> str:
    """Formats a number of bytes with a decimal unit, such as ``12.3 MB``."""
    return decimal(count)
