"""Recognizes a misspelled name of a make variable.

difflib's ratio does not suit such short names: it finds ``TA`` far from ``AT``, but ``PHONE`` near
``ZONE``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

# Usual variables of other Makefiles, which happen to be one letter away from one of cloudlet's.
_UNRELATED: Final = (
    *("APK", "APT", "AR", "AS", "BASH", "CAT", "CPP", "GIT", "LINT", "SED", "SORT", "WGET"),
    *("API", "CWD", "DIST", "MAIL", "NET", "SHOW", "SLACK"),
)


def intended_name(written: str, names: Sequence[str]) -> str | None:
    """Returns the one of ``names`` that ``written`` is close to, if any."""
    if written in _UNRELATED:
        return None
    normalized = written.upper().replace("-", "_").removesuffix("_NAME")
    if normalized in names:
        return normalized
    for name in names:
        if _is_one_slip_apart(normalized, name):
            return name
    # A wrong plural or singular may come on top of a slip.
    for name in names:
        singular = name.removesuffix("S")
        if len(singular) > 4 and _is_one_slip_apart(normalized.removesuffix("S"), singular):
            return name
    return None


def _is_one_slip_apart(written: str, name: str) -> bool:
    """Returns whether one letter is wrong, added or missing, or two neighbours are swapped."""
    while written and name and written[0] == name[0]:
        written, name = written[1:], name[1:]
    is_wrong = written[1:] == name[1:]
    is_added = written[1:] == name
    is_missing = written == name[1:]
    is_swapped = written[1:2] + written[:1] + written[2:] == name
    return is_wrong or is_added or is_missing or is_swapped
