"""Reads the stream in which Docker sends a log. Pure."""

# The first byte of a log's frame that no container wrote.
_OF_DOCKER = 3


def log_lines(stream: bytes) -> list[str]:
    """The lines of a Docker log stream. Each frame has an 8-byte header that ends in the length.

    Docker's own messages are left out, such as those about a phone whose log it cannot read.
    """
    text = bytearray()
    while len(stream) >= 8:
        size = int.from_bytes(stream[4:8], "big")
        if stream[0] != _OF_DOCKER:
            text += stream[8 : 8 + size]
        stream = stream[8 + size :]
    return text.decode("utf-8", "replace").splitlines()
