"""Runs one command on one phone, with its environment and its standard streams."""

import contextlib
import json
import threading
from collections.abc import Callable, Iterable, Mapping
from concurrent.futures import ThreadPoolExecutor, wait
from dataclasses import dataclass, field
from typing import Any, Final

import paramiko
from paramiko.common import cMSG_CHANNEL_REQUEST

from components.base.polling import Deadline
from components.remote.channels import open_session

_OPEN_TIMEOUT_SECONDS: Final = 30.0
_SHOWN_OF_COMMAND: Final = 120
# sshd reports a process that was killed without a status.
_NO_STATUS: Final = -1


class RemoteCommandError(Exception):
    """A command failed or did not start. The message may contain secrets until it is redacted."""


@dataclass(frozen=True, kw_only=True)
class RemoteCommand:
    """A command to run by SSH. `previous` passes it its last output, as environment variables."""

    command: str = field(repr=False)
    hidden: bool = False
    """Whether an error must hide the command and its output."""
    stdin: str = field(default="", repr=False)
    environment: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    previous: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)


@dataclass(frozen=True, kw_only=True)
class Listener:
    """Callbacks for a command's output lines as they arrive, and for warnings."""

    stdout: Callable[[str], None] | None
    stderr: Callable[[str], None] | None
    warning: Callable[[str], None]


@dataclass(frozen=True, kw_only=True)
class Printed:
    """A command's output, without the final newline."""

    stdout: str
    stderr: str


def run(
    transport: paramiko.Transport,
    job: RemoteCommand,
    listener: Listener,
    *,
    deadline: Deadline | None,
) -> Printed:
    """Runs `job` by SSH and returns its output. Raises `RemoteCommandError` if it fails."""
    try:
        channel = _open(transport, job, listener)
        channel.exec_command(job.command)
    except (paramiko.SSHException, OSError, EOFError) as error:
        raise RemoteCommandError(f"the command could not be started: {error}") from None
    # Nobody waits for this thread, because a command need not read all its input.
    threading.Thread(target=_feed, args=(channel, job.stdin), daemon=True).start()
    together: list[str] = []
    with ThreadPoolExecutor(2) as pool:
        out = pool.submit(_read, channel.makefile("rb"), listener.stdout, together)
        err = pool.submit(_read, channel.makefile_stderr("rb"), listener.stderr, together)
        if late := wait([out, err], deadline and deadline.remaining).not_done:
            channel.close()
    if late:
        raise RemoteCommandError(f"context deadline exceeded: {_describe(job, together)}")
    status = channel.recv_exit_status()
    if status != 0:
        raise RemoteCommandError(f"{_end(status, transport)}: {_describe(job, together)}")
    return Printed(stdout=out.result(), stderr=err.result())


def _open(
    transport: paramiko.Transport, job: RemoteCommand, listener: Listener
) -> paramiko.Channel:
    """Opens an SSH channel and sets `job`'s environment variables. If sshd refuses a variable of
    `job.previous`, which closes the channel, opens a new channel without `job.previous`."""
    offered = {name: value for name, value in job.previous.items() if value}
    while True:
        channel = open_session(transport, _OPEN_TIMEOUT_SECONDS)
        for name, value in job.environment.items():
            if not _set_environment(channel, name, value):
                raise RemoteCommandError(
                    f'could not set environment variable "{name}": ssh: setenv failed '
                    "(the host's sshd must list it in AcceptEnv)"
                )
        refused = [n for n, value in offered.items() if not _set_environment(channel, n, value)]
        if not refused:
            return channel
        for name in refused:
            listener.warning(
                f"Unable to set '{name}'. This only works if your SSH server is configured to "
                "accept these variables via AcceptEnv; addPreviousOutputInEnv=False ends this "
                "warning"
            )
        offered.clear()
        channel.close()


def _set_environment(channel: paramiko.Channel, name: str, value: str) -> bool:
    """Sets an environment variable, and returns whether sshd accepted it."""
    message = paramiko.Message()
    message.add_byte(cMSG_CHANNEL_REQUEST)
    message.add_int(channel.remote_chanid)
    message.add_string("env")
    message.add_boolean(True)
    message.add_string(name)
    message.add_string(value)
    # paramiko's own method does not wait for sshd's reply, and so hides a refusal.
    inner: Any = channel
    inner._event_pending()  # noqa: SLF001
    inner.transport._send_user_message(message)  # noqa: SLF001
    try:
        inner._wait_for_event()  # noqa: SLF001
    except paramiko.SSHException:
        return False
    return True


def _feed(channel: paramiko.Channel, text: str) -> None:
    # The command may end, or close its input, before it has read everything.
    with contextlib.suppress(OSError, EOFError, paramiko.SSHException):
        channel.sendall(text.encode())
        channel.shutdown_write()


def _read(stream: Iterable[Any], on_line: Callable[[str], None] | None, together: list[str]) -> str:
    lines: list[str] = []
    with contextlib.suppress(OSError):
        for line in (raw_line.decode(errors="replace") for raw_line in stream):
            lines.append(line)
            together.append(line)
            if on_line is not None:
                on_line(line.rstrip("\r\n"))
    return "".join(lines).removesuffix("\n")


def _end(status: int, transport: paramiko.Transport) -> str:
    if status != _NO_STATUS:
        return f"Process exited with status {status}"
    if transport.is_active():
        return "Process was ended by a signal"
    return "wait: remote command exited without exit status: the connection was lost"


def _describe(job: RemoteCommand, together: list[str]) -> str:
    if job.hidden:
        return "its text and output are not shown, because the command is secret"
    command = job.command
    if len(command) > _SHOWN_OF_COMMAND:
        command = f"{command[:_SHOWN_OF_COMMAND]}…"
    return f"running {json.dumps(command, ensure_ascii=False)}:\n{''.join(together)}"
