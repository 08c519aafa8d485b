"""The root of cloudlet's exceptions."""


class CloudletError(Exception):
    """An error whose text is written for the user. Commands and providers print it without a
    traceback, and report any other exception as a crash."""
