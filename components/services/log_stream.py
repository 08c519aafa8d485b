"""Fetches and parses the logs of containers, tasks and services."""

from components.remote.engine_api import Engine

# The stream type of frames that Docker itself wrote.
_SYSTEM_STREAM = 3


def read_log(client: Engine, path: str, tail: int | None = None) -> list[str]:
    """Returns a log's last ``tail`` lines, or all. ``path`` is an API path like ``/tasks/ID``."""
    query = {"stdout": True, "stderr": True} | ({"tail": str(tail)} if tail else {})
    return log_lines(client.request("GET", f"{path}/logs", query))


def log_lines(stream: bytes) -> list[str]:
    """Returns the lines of a Docker log stream."""
    return _without_frames(stream).decode("utf-8", "replace").splitlines()


def _without_frames(stream: bytes) -> bytes:
    """Each frame has an 8-byte header that ends in the length; a terminal's log has no frames.

    Docker's own frames are skipped, such as errors about a node whose log it cannot read.
    """
    if stream and stream[0] > _SYSTEM_STREAM:
        return stream
    messages: list[bytes] = []
    while len(stream) >= 8:
        size = int.from_bytes(stream[4:8], "big")
        if stream[0] != _SYSTEM_STREAM:
            messages.append(stream[8 : 8 + size])
        stream = stream[8 + size :]
    return b"".join(messages)
