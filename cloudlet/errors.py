"""The error about this computer's setup: Pulumi, the project, or the lab's file."""

from components.base.errors import CloudletError


class SetupError(CloudletError):
    """An error for the user, printed as one line without a traceback."""
