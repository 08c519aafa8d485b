"""Selects the lines of a log that explain why a task failed. Does no I/O."""

import re
from collections.abc import Sequence

# The number of lines at the end of each task's log that are searched for an error.
SEARCHED_LINES = 100
_MAX_LINE_LENGTH = 300
# A word before an extension is a file in a stack trace, such as `error.go`.
_ERROR = re.compile(r"(?:\b(?i:error|fatal|panic|emerg)|Error|Exception)\b(?!\.\w)|\[[EF]\]")


def excerpt(lines: Sequence[str], count: int) -> list[str]:
    """Returns the last ``count`` lines. If they contain no error, the last earlier error line is
    prepended, because many programs print advice or a stack trace after their error."""
    earlier, last = lines[:-count], list(lines[-count:])
    if any(map(_ERROR.search, last)):
        return last
    for distance, line in enumerate(reversed(earlier)):
        if _ERROR.search(line):
            gap = ["…"] if distance else []
            return [line[:_MAX_LINE_LENGTH], *gap, *last]
    return last
