"""Fetches and parses the logs of containers, tasks and services."""

from collections import deque
from collections.abc import Generator
from contextlib import contextmanager

from components.remote.engine_api import Engine
from components.remote.parallel import in_background

# The stream type of frames that Docker itself wrote.
_SYSTEM_STREAM = 3


def read_log(client: Engine, path: str, tail: int | None = None) -> list[str]:
    """Returns a log's last ``tail`` lines, or all. ``path`` is an API path like ``/tasks/ID``."""
    query = {"stdout": True, "stderr": True} | ({"tail": str(tail)} if tail else {})
    return log_lines(client.request("GET", f"{path}/logs", query))


@contextmanager
def follow_log(client: Engine, path: str, tail: int) -> Generator[deque[str]]:
    """Yields a log's last ``tail`` lines, which a thread keeps current until the block ends."""
    lines = deque[str](maxlen=tail)
    with client.stream(f"{path}/logs", stdout=1, stderr=1, follow=1, tail=tail) as response:

        def read() -> None:
            # The log of a service with a terminal has no frames.
            while (header := response.read(8)) and header[0] <= _SYSTEM_STREAM:
                lines.extend(log_lines(header + response.read(int.from_bytes(header[4:], "big"))))

        in_background(read)
        yield lines


def log_lines(stream: bytes) -> list[str]:
    """The lines of a Docker log stream. Each frame has an 8-byte header that ends in the length.

    Docker's own messages are skipped, such as errors about a node whose log it cannot read.
    """
    text = bytearray()
    while len(stream) >= 8:
        size = int.from_bytes(stream[4:8], "big")
        if stream[0] != _SYSTEM_STREAM:
            text += stream[8 : 8 + size]
        stream = stream[8 + size :]
    return text.decode("utf-8", "replace").splitlines()
