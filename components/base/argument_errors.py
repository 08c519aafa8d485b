"""The errors for a wrong argument of a component, which Pulumi prints without a traceback."""

import pulumi


class ArgumentTypeError(pulumi.RunError, TypeError):
    """An argument is unknown or missing, or does not go together with another."""


class ArgumentValueError(pulumi.RunError, ValueError):
    """An argument has an invalid value."""
