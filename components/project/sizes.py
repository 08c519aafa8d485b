"""Writes amounts of data for people."""


def format_size(count: int) -> str:
    """A number of bytes for a person."""
    value = float(count)
    for unit in ("bytes", "KB", "MB"):
        if value < 1000:
            return f"{value:.0f} {unit}"
        value /= 1000
    return f"{value:.1f} GB"
