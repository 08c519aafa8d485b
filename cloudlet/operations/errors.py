"""Errors that are printed as a message, without a traceback."""

from components.base.errors import CloudletError


class OperationError(CloudletError):
    """An error that the user can fix. Its text is printed without a traceback."""


class SimulatorStoppedError(OperationError):
    """The lab uses simulated phones, and the simulator is not running."""


class RegistryOutageError(OperationError):
    """A registry is unreachable, broken, or limits the pulls. A later attempt may succeed."""
