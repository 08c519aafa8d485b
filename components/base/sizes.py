"""Formats sizes for messages."""


def format_size(count: int) -> str:
    """Formats a number of bytes with a decimal unit, such as ``12.3 MB``."""
    # Commands start without rich.
    from rich.filesize import decimal  # noqa: PLC0415

    return decimal(count)
