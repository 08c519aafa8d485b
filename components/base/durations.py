"""Formats durations for messages."""


def format_duration(seconds: int) -> str:
    """Formats a duration in its largest unit, such as ``3 h``."""
    for length, unit in ((86400, "days"), (3600, "h"), (60, "min")):
        if seconds >= (2 * length if unit == "days" else length):
            return f"{seconds // length} {unit}"
    return f"{max(0, seconds)} s"
