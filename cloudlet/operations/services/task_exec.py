"""Runs a command in a task of a service, on whichever phone the task is."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.phones import ssh_command
from components.remote import shell, streams
from components.remote.ssh import Host, connect
from components.services import command_start

from . import running, service_lookup
from .running import Task

_SCRIPT = "one_off.sh"


@dataclass(frozen=True, kw_only=True)
class Exec:
    """What the user asks for. The values of ``variables`` may be secrets."""

    command: Sequence[str] = ()
    user: str = ""
    workdir: str = ""
    variables: Mapping[str, str] = frozendict()
    is_detached: bool = False
    is_privileged: bool = False


def find(lab: RecordedLab, name: str, phone: str = "", index: int = 0) -> tuple[Host, Task]:
    """Returns a running task of the service, and its phone. ``index`` is a replica's number.
    Raises OperationError without such a task."""
    _, snapshot = running.ask_manager(lab.managers)
    service = service_lookup.service(name, snapshot, lab.recorded)
    task = service_lookup.task(service, snapshot, lab.hosts, phone, index)
    return lab.hosts[snapshot.phone_of(task)], task


def exec_in_task(host: Host, task: Task, asked: Exec, *, terminal: bool) -> int:
    """Runs ``docker exec``: input, output and exit code are the command's. May replace this
    process."""
    terminal = terminal and not asked.is_detached
    arguments = [
        "-d" if asked.is_detached else "-it" if terminal else "-i",
        *([f"--user={asked.user}"] if asked.user else []),
        *([f"--workdir={asked.workdir}"] if asked.workdir else []),
        *(["--privileged"] if asked.is_privileged else []),
        task.container,
        *(asked.command or ["sh"]),
    ]
    if not asked.variables:
        return ssh_command.exec_ssh(host, ["docker", "exec", *arguments], terminal=terminal)
    try:
        text = command_start.exec_text(arguments, asked.variables)
    except ValueError as error:
        raise OperationError(
            f"-e {error}: a value with a line break needs a name of letters, digits and _"
        ) from None
    # The command's standard input is the user's, so the text takes a second connection.
    script = shell.script(_SCRIPT, {"TEXT": text})
    with connect(host) as session, streams.held(session, shell.command("offer"), script) as offer:
        line = ["sh", "-c", 'text=$(cat "$1") && eval "$text"', "sh", offer.hear()]
        return ssh_command.run_attached(host, line, terminal=terminal)
