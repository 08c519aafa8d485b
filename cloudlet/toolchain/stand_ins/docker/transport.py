"""Connects to a Docker Engine through a unix socket, or through ssh and `docker system dial-stdio`.

The ssh command is the one that Docker's own client runs, so both reach the same hosts. The user's
ssh configuration, agent and known hosts apply; passwords are not supported.
"""

import contextlib
import http.client
import os
import re
import select
import shlex
import socket
import subprocess
import tempfile
import urllib.parse
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import IO, Final

from components.base.polling import Deadline

from .errors import NoAnswerError, PluginError

# A bad link can end an idle connection, and ssh does not report that. A new connection is cheap.
_IDLE_TIMEOUT_SECONDS: Final = 30.0


@dataclass(frozen=True, kw_only=True)
class Address:
    """A Docker Engine's address: a local `socket_path`, or an ssh `command` that reaches it."""

    url: str
    socket_path: str = ""
    command: tuple[str, ...] = ()


def parse_address(url: str, ssh_options: Sequence[str]) -> Address:
    """Parses a Docker host URL. Raises PluginError for one that this plugin does not support."""
    parts = urllib.parse.urlsplit(url)
    if parts.scheme == "unix":
        return Address(url=url, socket_path=parts.path)
    if parts.scheme != "ssh":
        raise PluginError(
            f"docker host {url}: the stand-in plugin knows ssh://user@host:port and "
            "unix:///path only; another address needs the official docker plugin"
        )
    if not parts.hostname:
        raise PluginError(f"docker host {url}: no host name; write ssh://user@host:port")
    if parts.password is not None:
        raise PluginError(
            f"docker host ssh://{parts.hostname}: a password in the address is not supported; "
            "use a key and sshOpts"
        )
    if parts.query or parts.fragment:
        raise PluginError(f"docker host {url}: a query or fragment is not supported")
    command = ["ssh"]
    if parts.username:
        command += ["-l", urllib.parse.unquote(parts.username)]
    if parts.port:
        command += ["-p", str(parts.port)]
    # BatchMode last: nobody can answer a prompt here, and the user's own options come first.
    command += [*ssh_options, "-o", "ConnectTimeout=30", "-o", "BatchMode=yes", "-T", "--"]
    remote = ["docker", "system", "dial-stdio"]
    if parts.path not in ("", "/"):
        remote.insert(1, shlex.quote(f"--host=unix://{parts.path}"))
    return Address(url=url, command=(*command, parts.hostname, *remote))


class EngineConnection(http.client.HTTPConnection):
    """One keep-alive HTTP connection to an Engine. After `end`, it may connect again."""

    def __init__(self, address: Address) -> None:
        super().__init__("docker")
        self._address = address
        self._process: subprocess.Popen[bytes] | None = None
        self._stderr: IO[bytes] | None = None
        self._idle = Deadline(0)

    def connect(self) -> None:
        if not self._address.command:
            self.sock = socket.socket(socket.AF_UNIX, socket.SOCK_STREAM)
            self.sock.settimeout(self.timeout)
            self.sock.connect(self._address.socket_path)
            return
        self.sock, theirs = socket.socketpair()
        self.sock.settimeout(self.timeout)
        # A file, because ssh would block on a pipe that nobody reads.
        self._stderr = tempfile.TemporaryFile()  # noqa: SIM115  (`end` closes it)
        try:
            # ssh stays in the plugin's process group, which Pulumi kills as a whole. If only
            # the plugin is killed, ssh ends when its socket closes.
            self._process = subprocess.Popen(
                self._address.command,
                stdin=theirs.fileno(),
                stdout=theirs.fileno(),
                stderr=self._stderr,
            )
        except OSError as error:
            raise PluginError(f"cannot run ssh for {self._address.url}: {error}") from None
        finally:
            theirs.close()

    def exchange(
        self, method: str, target: str, data: bytes | None, headers: Mapping[str, str], limit: float
    ) -> tuple[http.client.HTTPResponse, bytes]:
        """Sends a request, and returns the response and its body. Raises PluginError after a
        timeout of `limit` seconds."""
        self._idle, self.timeout = Deadline(0), limit
        try:
            if self.sock is not None:
                self.sock.settimeout(limit)
            self.request(method, target, data, headers)
            response = self.getresponse()
            body = response.read()
        except (OSError, http.client.HTTPException) as error:
            message = self._failure(error)
            self.end()
            kind = NoAnswerError if isinstance(error, TimeoutError) else PluginError
            raise kind(message) from None
        self._idle = Deadline(_IDLE_TIMEOUT_SECONDS)
        return response, body

    def usable(self) -> bool:
        """Returns whether the connection worked recently, and has no pending data or EOF."""
        if self.sock is None or (self._process and self._process.poll() is not None):
            return False
        has_input = select.select([self.sock], [], [], 0)[0]
        return not self._idle.expired and not has_input

    def end(self) -> None:
        """Closes the connection and stops its ssh process.

        This is separate from `close`, which http.client calls while a response is still unread.
        """
        self.close()
        if process := self._process:
            process.terminate()
            try:
                process.wait(timeout=2)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        if self._stderr is not None:
            self._stderr.close()
        self._process = self._stderr = None

    def _ssh_error(self) -> str:
        if self._process is None or self._stderr is None:
            return ""
        with contextlib.suppress(subprocess.TimeoutExpired):
            self._process.wait(timeout=1)
        lines = os.pread(self._stderr.fileno(), 4096, 0).decode(errors="replace").splitlines()
        return "; ".join(line.strip() for line in lines if line.strip())

    def _failure(self, error: Exception) -> str:
        url, ssh_error = self._address.url, self._ssh_error()
        if isinstance(error, TimeoutError):
            reason = f"no answer within {self.timeout:.0f} s"
        elif ssh_error:
            reason = ssh_error
        elif isinstance(error, FileNotFoundError | PermissionError | ConnectionRefusedError):
            reason = (error.strerror or "refused").lower()
        else:
            reason = "the connection ended before an answer came"
        # The first words are those of the official plugin, by which an error hook knows the cause.
        return (
            f"error during connect: cannot reach the Docker Engine at {url}: {reason}; check "
            f"{self._advice(ssh_error)}"
        )

    def _advice(self, ssh_error: str) -> str:
        if not self._address.command:
            return "that the Docker Engine runs here and that you may use its socket"
        if "Permission denied" in ssh_error:
            return "the user name and that its key is installed on the host"
        if "Host key verification failed" in ssh_error:
            return "the host key: it is not the known one, or not known yet"
        if re.search(r"docker.*not found|dial-stdio|docker daemon|docker\.sock", ssh_error):
            return "that Docker is installed and running there and that the user may use it"
        return "that the host is on, that sshd answers and that Docker runs there"
