"""Chooses the lines of a log that say why a task failed. Pure."""

import re
from collections.abc import Sequence

# So many lines of each task's log are searched for the error.
SEARCHED_LINES = 100
_MOST_LETTERS = 300
# A word before an extension is a file in a stack trace, such as `error.go`.
_ERROR = re.compile(r"(?:\b(?i:error|fatal|panic|emerg)|Error|Exception)\b(?!\.\w)|\[[EF]\]")


def excerpt(lines: Sequence[str], count: int) -> list[str]:
    """The last ``count`` lines. If none of them names an error, the last line that does comes
    first, because many programs print advice or a stack trace after their error."""
    earlier, last = lines[:-count], list(lines[-count:])
    if any(map(_ERROR.search, last)):
        return last
    for distance, line in enumerate(reversed(earlier)):
        if _ERROR.search(line):
            gap = ["…"] if distance else []
            return [line[:_MOST_LETTERS], *gap, *last]
    return last
