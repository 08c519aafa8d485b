"""Prints the log of a service or a stack, from all tasks, through any manager that answers."""

import os

from cloudlet.operations.labs import RecordedLab
from cloudlet.operations.phones import ssh_command
from components.remote import shell

from . import running, service_lookup

# The default number of old lines shown for each task.
LINES = 100


def show(
    lab: RecordedLab, name: str, *, since: str, tail: str, follow: bool, timestamps: bool
) -> int:
    """Prints the logs of the service or stack ``name``. Returns Docker's exit code; 0 on Ctrl-C.

    ``since`` and ``tail`` are Docker's options, or empty. With ``since``, the default tail is all.

    Raises:
        OperationError: no manager answers, or the swarm has no such service.
    """
    manager, snapshot = running.ask_manager(lab.managers)
    names = [service.name for service in service_lookup.services(name, snapshot, lab.recorded)]
    sources = names if follow else [" ".join(_in_order(service, snapshot)) for service in names]
    options = [
        f"--tail={tail or ('all' if since else LINES)}",
        *([f"--since={since}"] if since else []),
        *(["--follow"] if follow else []),
        *(["--timestamps"] if timestamps else []),
    ]
    command = ["sh", "-c", shell.text("logs.sh"), "sh", " ".join(options), *sources]
    # The script runs until its input ends, so ssh gets a pipe that ends with this process.
    reader, _writer = os.pipe()
    os.dup2(reader, 0)
    return ssh_command.stream_output(manager, command)


def _in_order(service: str, snapshot: running.SwarmSnapshot) -> list[str]:
    """Returns the logs to print for a service, as ``logs.sh`` takes them.

    Docker mixes the lines of all tasks, and stops at an old task that it cannot read, such as one
    of a removed phone. So a service is read task by task, and its newest lines come last.
    """
    earlier = [task for task in (*snapshot.ended, *snapshot.other_tasks) if task.service == service]
    ready = {node.id for node in snapshot.nodes if node.state == "ready"}
    old = [f"old:{task.id}" for task in earlier if task.container and task.node in ready]
    return old + [task.id for task in snapshot.of(service) if task.container]
