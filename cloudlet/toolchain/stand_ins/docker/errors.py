"""The errors that cloudlet's Python replacement for the pulumi-docker plugin shows to the user."""


class PluginError(Exception):
    """An error whose message is one readable sentence, without secrets."""


class NoAnswerError(PluginError):
    """A request has timed out. The official plugin has no such limit, and would still wait."""


class ApiError(PluginError):
    """The Docker Engine returned an error, with the HTTP `status`."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status
