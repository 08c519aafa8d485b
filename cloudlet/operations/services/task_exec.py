"""Runs a command in a task of a service, on whichever phone the task is."""

from collections.abc import Sequence
from typing import NoReturn

from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.phones import ssh_command
from components.remote.ssh import Host

from . import running, service_lookup
from .running import Task


def find(lab: RecordedLab, name: str, phone: str = "") -> tuple[Host, Task]:
    """Returns a running task of the service, and its phone. Raises OperationError without one."""
    _, snapshot = running.ask_manager(lab.managers)
    service = service_lookup.service(name, snapshot, lab.recorded)
    task = service_lookup.task(service, snapshot, lab.hosts, phone)
    return lab.hosts[snapshot.phone_of(task)], task


def exec_in_task(
    host: Host, task: Task, command: Sequence[str], *, terminal: bool, user: str = ""
) -> NoReturn:
    """Replaces this process by ``docker exec``: input, output and exit code are the command's."""
    options = ["-it" if terminal else "-i", *([f"--user={user}"] if user else [])]
    line = ["docker", "exec", *options, task.container, *(command or ["sh"])]
    ssh_command.exec_ssh(host, line, terminal=terminal)
