"""The error that the toolchain prints for the user."""


class ToolchainError(Exception):
    """A problem that the user must know or solve. The message is one line."""
