"""The errors for a wrong argument of a component, which Pulumi prints without a traceback."""

import inspect
import traceback
from pathlib import Path

import pulumi

# `dataclasses.replace` stands between a caller and the checks in `__post_init__`.
_LIBRARY_PACKAGES = ("cloudlet", "components", "dataclasses")


class _ArgumentError(pulumi.RunError):
    """Names the line of the user's program, since no traceback shows it."""

    def __init__(self, message: str) -> None:
        super().__init__(message)
        self._place = _calling_line()

    def __str__(self) -> str:
        message = super().__str__()
        return f"{self._place}: {message}" if self._place else message


class ArgumentTypeError(_ArgumentError, TypeError):
    """An argument is unknown or missing, or does not go together with another."""


class ArgumentValueError(_ArgumentError, ValueError):
    """An argument has an invalid value."""


def _calling_line() -> str:
    """Returns ``FILE:LINE`` of the call into cloudlet, or "" if that is outside the project."""
    for frame, line in traceback.walk_stack(inspect.currentframe()):
        package = frame.f_globals.get("__name__", "").partition(".")[0]
        if package in _LIBRARY_PACKAGES:
            continue
        file = Path(frame.f_code.co_filename).resolve()
        if package == "pulumi" or not file.is_relative_to(Path.cwd()):
            return ""
        return f"{file.relative_to(Path.cwd())}:{line}"
    return ""
