"""Runs the ``ssh`` command with the lab's key, and accepts only the phone's recorded host key."""

import os
import shlex
import shutil
import subprocess
import sys
from collections.abc import Sequence
from typing import NoReturn

from cloudlet.operations.errors import OperationError
from components import dial
from components.project.hints import hint
from components.remote import agent
from components.remote.ssh import Host


def exec_ssh(host: Host, command: Sequence[str] = (), *, terminal: bool) -> NoReturn:
    """Replaces this process by ``ssh``, with a shell on the phone, or ``command``.

    ``terminal``: the command gets a terminal, as a shell does.

    Raises:
        OperationError: the phone's host key is not known yet, or there is no ``ssh`` here.
    """
    line = ssh_command(host, command, terminal=terminal)
    program = _program()
    sys.stdout.flush()
    os.execv(program, line)  # noqa: S606  no shell is wanted


def stream_output(host: Host, command: Sequence[str]) -> int:
    """Prints the output of ``command`` on the phone. Returns its exit code, or 0 after Ctrl-C.

    Raises as :func:`exec_ssh`.
    """
    line = ssh_command(host, command, terminal=False)
    try:
        return subprocess.run([_program(), *line[1:]], check=False).returncode
    except KeyboardInterrupt:
        return 0


def _program() -> str:
    program = shutil.which("ssh")
    if program is None:
        raise OperationError("ssh is not installed on this computer; install openssh-client")
    return program


def ssh_command(host: Host, command: Sequence[str] = (), *, terminal: bool) -> list[str]:
    """The arguments of the command. Raises OperationError if the phone's host key is not known
    yet, or if the key has a passphrase and ssh-agent lacks it."""
    if not host.host_key:
        raise OperationError(
            f"cloudlet has never contacted {host.name}, so it does not know its host key; run "
            f"`{hint('up')}`, or write the key to phones.{host.name}.hostKey"
        )
    if agent.has_passphrase(host.key_file):
        # ssh would only print "Permission denied".
        try:
            agent.key_for(host.key_file)
        except agent.AgentError as error:
            raise OperationError(str(error)) from None
    options = dial.ssh_options(host.key_file, [host.host_key.split()[1]])
    return [
        "ssh",
        *(part for option in options for part in ("-o", option)),
        # ssh counts the wait for the greeting, too. A phone that is short of memory greets late.
        *("-o", f"ConnectTimeout={dial.CONNECT_SECONDS + dial.GREETING_SECONDS:.0f}"),
        *("-p", str(host.port), "-l", host.user),
        "-t" if terminal else "-T",
        "--",
        host.host,
        *([shlex.join(command)] if command else []),
    ]
