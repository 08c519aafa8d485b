"""The error that is printed as a sentence, without a traceback."""

from __future__ import annotations


class OperationError(Exception):
    """A problem that the user can solve; the text is the whole message."""
