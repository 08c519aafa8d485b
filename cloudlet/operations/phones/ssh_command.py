"""Runs ``ssh`` with the lab's key, and accepts only the host key already known for the phone."""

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
from components.project.program_terms import phone_setting
from components.remote import agent
from components.remote.ssh import Host


def exec_ssh(host: Host, command: Sequence[str] = (), *, terminal: bool) -> NoReturn:
    """Replaces this process with ``ssh``, which runs ``command`` or a shell on the phone.

    With ``terminal``, ssh allocates a TTY.

    Raises:
        OperationError: the phone's host key is not known yet, or ``ssh`` is not installed.
    """
    line = ssh_command(host, command, terminal=terminal)
    program = _program()
    sys.stdout.flush()
    os.execv(program, line)  # noqa: S606  no shell is wanted


def stream_output(host: Host, command: Sequence[str]) -> int:
    """Prints the output of ``command`` on the phone. Returns its exit code, or 0 after Ctrl-C.

    Raises like :func:`exec_ssh`.
    """
    try:
        return run_attached(host, command, terminal=False)
    except KeyboardInterrupt:
        return 0


def run_attached(host: Host, command: Sequence[str], *, terminal: bool) -> int:
    """Runs ``command`` on the phone with this process's input and output, and returns its exit
    code. Raises like :func:`exec_ssh`."""
    line = ssh_command(host, command, terminal=terminal)
    return subprocess.run([_program(), *line[1:]], check=False).returncode


def _program() -> str:
    program = shutil.which("ssh")
    if program is None:
        raise OperationError("ssh is not installed on this computer; install openssh-client")
    return program


def ssh_command(host: Host, command: Sequence[str] = (), *, terminal: bool) -> list[str]:
    """Returns the ``ssh`` command line. Raises CloudletError if the phone's host key is not known
    yet, or if the private key has a passphrase and is not in ssh-agent."""
    if not host.host_key:
        raise OperationError(
            f"cloudlet has never contacted {host.name}, so it does not know its host key; run "
            f"`{hint('up')}`, or write the key to {phone_setting(host.name, 'hostKey')}"
        )
    if agent.has_passphrase(host.key_file):
        # ssh would only print "Permission denied".
        agent.key_for(host.key_file)
    options = dial.ssh_options(host.key_file, [host.host_key.split()[1]])
    return [
        "ssh",
        *(part for option in options for part in ("-o", option)),
        # This timeout includes the SSH banner, which a phone that is low on memory sends late.
        *("-o", f"ConnectTimeout={dial.CONNECT_TIMEOUT_SECONDS + dial.BANNER_TIMEOUT_SECONDS:.0f}"),
        *("-p", str(host.port), "-l", host.user),
        "-t" if terminal else "-T",
        "--",
        host.host,
        *([shlex.join(command)] if command else []),
    ]
