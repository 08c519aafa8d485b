"""The error that the toolchain prints for the user."""

from __future__ import annotations


class ToolchainError(Exception):
    """A problem that the user must know or solve. The message is one line."""
