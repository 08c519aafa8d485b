"""Fetches and parses the logs of containers, tasks and services."""

import re
from collections import deque
from collections.abc import Collection, Generator, Iterator
from contextlib import contextmanager
from io import BytesIO

from components.remote.engine_api import Engine
from components.remote.parallel import in_background

# The stream type of frames that Docker itself wrote.
_SYSTEM_STREAM = 3
# With `details`, each message of a service's log begins with its URL-encoded attributes.
_DETAILS = re.compile(rb"\S*com\.docker\.swarm\.task\.id=(\w+)\S* ")


def read_log(
    client: Engine, path: str, tail: int | None = None, skipped_tasks: Collection[str] = ()
) -> list[str]:
    """Returns a log's last ``tail`` lines, or all. ``path`` is an API path like ``/tasks/ID``."""
    query = {"stdout": True, "stderr": True} | ({"tail": str(tail)} if tail else {})
    if skipped_tasks:
        query["details"] = True
    return log_lines(client.request("GET", f"{path}/logs", query), skipped_tasks)


@contextmanager
def follow_log(
    client: Engine, path: str, tail: int, skipped_tasks: Collection[str]
) -> Generator[deque[str]]:
    """Yields a log's last ``tail`` lines, which a thread keeps current until the block ends."""
    lines = deque[str](maxlen=tail)
    query = {"stdout": 1, "stderr": 1, "follow": 1, "details": int(bool(skipped_tasks))}
    with client.stream(f"{path}/logs", tail=tail, **query) as response:

        def read() -> None:
            # The log of a service with a terminal has no frames.
            while (header := response.read(8)) and header[0] <= _SYSTEM_STREAM:
                frame = header + response.read(int.from_bytes(header[4:], "big"))
                lines.extend(log_lines(frame, skipped_tasks))

        in_background(read)
        yield lines


def log_lines(stream: bytes, skipped_tasks: Collection[str] = ()) -> list[str]:
    """The lines of a Docker log stream. ``skipped_tasks`` needs a stream with details, which the
    result omits."""
    text = bytearray()
    for message in _messages(stream):
        details = _DETAILS.match(message) if skipped_tasks else None
        if not details:
            text += message
        elif details[1].decode() not in skipped_tasks:
            text += message[details.end() :]
    return text.decode("utf-8", "replace").splitlines()


def _messages(stream: bytes) -> Iterator[bytes]:
    """Each frame has an 8-byte header that ends in the length; a terminal's log has no frames.

    Docker's own frames are skipped, such as errors about a node whose log it cannot read.
    """
    if stream and stream[0] > _SYSTEM_STREAM:
        yield from BytesIO(stream)
        return
    while len(stream) >= 8:
        size = int.from_bytes(stream[4:8], "big")
        if stream[0] != _SYSTEM_STREAM:
            yield stream[8 : 8 + size]
        stream = stream[8 + size :]
