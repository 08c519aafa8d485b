"""Starts a command that Docker has prepared in a container, and reads what it prints."""

from __future__ import annotations

from contextlib import suppress

from . import logins
from .ssh import Host


def start_attached(host: Host, path: str, seconds: float) -> bytes:
    """The frames of the output, up to a silence of ``seconds``. ``path`` is ``/exec/ID``.

    This answer ends with its connection, and ``http.client`` would close the channel before it.
    """
    request = (
        f"POST {path}/start HTTP/1.1\r\nHost: docker\r\nConnection: close\r\n"
        "Content-Type: application/json\r\nContent-Length: 2\r\n\r\n{}"
    )
    answer = b""
    login = logins.acquire(host, for_docker=True)
    try:
        with suppress(OSError), login.session.open_channel("docker system dial-stdio") as channel:
            channel.settimeout(seconds)
            channel.sendall(request.encode())
            while piece := channel.recv(65536):
                answer += piece
    finally:
        logins.release(login)
    return answer.partition(b"\r\n\r\n")[2]
