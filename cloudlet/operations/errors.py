"""The error that is printed as a sentence, without a traceback."""


class OperationError(Exception):
    """A problem that the user can solve; the text is the whole message."""
