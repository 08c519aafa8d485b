"""The errors that the person who runs Pulumi reads."""


class PluginError(Exception):
    """One readable sentence; no secret in it."""


class ApiError(PluginError):
    """The Docker Engine answered a request with an error; `status` is HTTP's."""

    def __init__(self, status: int, message: str) -> None:
        super().__init__(message)
        self.status = status
