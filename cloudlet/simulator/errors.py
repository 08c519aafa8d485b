"""The error of the phone simulator's commands, which is printed without a traceback."""

from components.base.errors import CloudletError


class LabError(CloudletError):
    """A simulator error. Each line of its message names one problem and how to fix it."""
