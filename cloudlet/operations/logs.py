"""Follows a service's log, from all its tasks, through any manager that answers."""

from __future__ import annotations

from components.remote.engine_api import engine
from components.remote.ssh import Host

from . import ssh_command
from .errors import OperationError
from .labs import Lab
from .parallel import first_answer

SECONDS = 10.0
# So many old lines of each task are shown first.
LINES = 100


def follow(lab: Lab, service: str) -> int:
    """Prints the log of ``service`` (Swarm's name: ``STACK_SERVICE``) until Ctrl-C.

    Returns the exit code of ``docker service logs``, or 0 after Ctrl-C.

    Raises:
        OperationError: no manager answers, or the swarm has no such service.
    """
    manager, services = first_answer(lab.managers, _services, SECONDS, "which services there are")
    if service not in services:
        raise OperationError(
            f"the swarm has no service {service!r}; it has {', '.join(services) or 'none'}"
        )
    command = ["docker", "service", "logs", "--follow", "--tail", str(LINES), service]
    return ssh_command.watch(manager, command)


def _services(host: Host, seconds: float) -> list[str]:
    with engine(host, seconds) as client:
        return sorted(service["Spec"]["Name"] for service in client.get("/services"))
